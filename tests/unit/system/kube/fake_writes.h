/* SPDX-License-Identifier: Apache-2.0 */
/* Executes the requests for single objects that fake_server.c holds, as an API server would. */
#pragma once

/*
 * `line`: of struct server_request. GET, POST, PUT with the resource version that was read, merge
 * patches that remove nothing, and server-side apply of the conditions in a status. Returns the
 * HTTP status, and the body, which the caller frees.
 */
unsigned server_write(const char *line, char **ret_body);
