/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `steellb web`: serves a page that shows a cluster, `steellb run`, or files.
 *
 * A source (web_source.h) has the objects and their plan. web_documents.h makes JSON of it, in the
 * form of page/documents.d.ts. web_server answers the browser, and web_stream sends it changes.
 */
#pragma once

int web_main(int argc, char **argv);
