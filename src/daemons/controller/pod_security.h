/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Pod Security labels of the controller's namespace, which admit the speakers. A Helm chart
 * cannot set them: Helm refuses a Namespace object that it has not made as part of the release.
 * Labels are only added, and none if the namespace has a level to enforce.
 */
#pragma once

#include <event2/event.h>

#include "kube/kube_writer.h"

struct pod_security;

/* Begins at once, and tries again until the namespace has a level. All arguments are borrowed. */
struct pod_security *pod_security_new(struct event_base *base, struct kube_writer *writer,
                                      const char *namespace);
struct pod_security *pod_security_free(struct pod_security *p);
