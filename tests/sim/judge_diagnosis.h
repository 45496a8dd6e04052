/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules D1 to D7, which compare the answers of ask.h with outages.h and incidents.h.
 *
 * The cluster is calm CALM_NS after the end of its last failure, if no node is doubted. It is
 * undisturbed if it is calm, has a valid configuration with a pool for each IP, and only endpoints
 * were edited within SETTLE_NS. It is healthy if, in addition, all Nodes exist, and each Service
 * has been served for SETTLE_NS and has not moved within WRITE_NS.
 *
 *   rule        violation                                     excuses
 *   D1-crashes  A command crashes, waits for nothing, exits
 *   D1-hangs    with a status other than 0 or 1, or prints
 *   D1-fails    invalid JSON.
 *   D1-json
 *   D2-unnamed  `status` lists no problem for a Service that  Unless it is calm: probes are off;
 *               has no IP, or has been down for SETTLE_NS in  a speaker on the LAN lacked the
 *               a calm cluster without a rollout, NOTICE_NS   API server within NOTICE_NS; the IP
 *               after a single step, or NOTICE_SEVERAL_NS.    has never answered a probe, and a
 *               The last bound also applies to an IP that is  note says that probes fail; no
 *               only routed, and starts again when the        session has the family of a routed
 *               router returns a probe to its sender.         IP, and it is not called healthy;
 *                                                             the only running speaker announces
 *                                                             it, and it is called untested.
 *               If only remote nodes may announce it, and     A note names the subnet. A remote
 *               for SETTLE_NS more, the longer bounds apply.  node is crowded.
 *               It also has NOTICE_NS after its Pods or the
 *               L2Advertisement have returned, or a speaker
 *               has stopped or started.
 *               If a single step has left the IP without any  A note names the speaker, which has
 *               announcer, unannounced_bound applies.         started within START_NS.
 *               If its shared IP is on nodes without its
 *               Pods, it has UNSTEERED_NS.
 *   D2-family   A single fault of one family has left the
 *               other IP served, and the verdict names
 *               neither that family nor an IP of it.
 *   D3-alarm    `status` exits with 1 in a healthy cluster.   The objects of a deleted speaker
 *   D3-service  It lists a problem for a Service that is      Pod have not been collected yet.
 *               served, in an undisturbed cluster.            Also for D4.
 *   D4-unnamed  After a single step in a healthy cluster,     The step has no single target. The
 *               the first problem does not name its target,   object is deleted, and its kind is
 *               or does not list the Service whose object or  named. An edit is younger than
 *               Pods the step has changed.                    SETTLE_NS, or a move or the
 *                                                             deletion of a status than WRITE_NS.
 *                                                             It quotes a silent port, and the
 *                                                             fault has ended, or the IP is routed
 *                                                             and a node drops the probes. After
 *                                                             the edit of a pool, it names a
 *                                                             request that was already mistyped.
 *   D4-blame    The target is a node, and any problem names   It only says what failed between
 *               another one.                                  these nodes, or quotes a silent port
 *   D4-bystander  A problem lists a Service that other nodes  after the fault has ended.
 *               have served without a break.
 *   D4-silent   `status` exits with 0, although the fault
 *               has lasted for its notice_time.
 *   D4-remedy   The router refuses sessions, and the first
 *               problem lacks the remedy for its reason.
 *   D5-differs  `explain` or the web UI has another state or
 *               verdict for a Service than `status`.
 *   D5-exit     `explain` exits with 1 and `status` lists no
 *               problem for the Service, or the reverse.
 *   D6-untrue   A problem says that a node lacks a session    More than two steps have passed
 *               or BFD, although it has them or has long      since the cluster was healthy.
 *               been down; or that the hold time applies to
 *               a node that had BFD.
 *   D7-session  `status bgp` or the web UI calls a session    The router had it, and since then
 *               established that the router has not had for   the speaker could not notice or
 *               SETTLE_NS.                                    report its end. For a node without
 *   D7-count    `status` counts more sessions for a node.     the cluster network, that holds for
 *                                                             DETECT_NS after a single step, and
 *                                                             else until its Node is Unknown.
 *                                                             If it alone lacks the API server,
 *                                                             that holds for UNTOLD_NS.
 *   D7-alone    `status` says that a speaker has lost the
 *               API server, but only all together have.
 */
#pragma once

#include "api_store.h"
#include "step.h"

#define SETTLE_NS SECONDS(3) /* until the objects and reports show an edit */
#define WRITE_NS MS(20)      /* until the status objects show a move, which takes five requests */
#define CONFLICT_CHECK_NS MS(320) /* three probes for a conflict, and the reaction to an edit */
#define UNSTEERED_NS MS(7020)     /* five looks of the speaker, a second apart, and its report */
#define FIRST_OPEN_NS MS(520)     /* the delay of a new session's OPEN, and its start */
#define NOTICE_NS SECONDS(60)     /* --probe-interval, three probes and the report */
#define NOTICE_SEVERAL_NS SECONDS(90) /* another node may have to probe it first */
#define RESTART_NS_MAX SECONDS(10)    /* of a speaker in an ordinary rollout */

struct circumstances;

void diagnosis_on_step(const struct step *s); /* before its effect */
void diagnosis_on_change(const struct api_change *c);
void diagnosis_look(const struct circumstances *c, bool is_at_rest);
void diagnosis_ask(const struct circumstances *c);
