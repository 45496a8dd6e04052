/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Speakers of builds before 0.2.0, and MetalLB's, report some facts only as text. This is the only
 * file that takes their texts apart. Its phrases match what those speakers send, so do not change
 * them when a current message changes.
 */
#pragma once

#include "model/problem.h"
#include "model/speaker_report.h"

/* Derives what a report without "format" lacks. The lists are "gatewayFaults" and "unprotected". */
void earlier_report_complete(struct speaker_report *r, struct string_list gateway_faults,
                             struct string_list unprotected, struct arena *a);
struct session_end earlier_report_session_end(const char *error);

/* The remedy begins with the first sentence or clause that is an instruction. */
const struct problem *earlier_report_split(const char *node, const char *text, struct arena *a);

/* Whether an obstacle to connection forwarding reads "IPv4 on eth0: NODE ...". */
bool earlier_report_blames_node(const char *reason, const char *node);
/* Whether the errorSummary of a ConfigurationState is about the Secret of that BGPPeer. */
bool earlier_report_blames_secret(const char *error, const char *peer);

/* The earliest speakers only have the annotation steellb.io/silent, with a line
 * "NAMESPACE/NAME ADDRESS" for each address that does not answer. Other lines are skipped. */
struct speaker_report earlier_report_of_silent(const char *text, struct arena *a);
