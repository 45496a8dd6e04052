/* SPDX-License-Identifier: Apache-2.0 */
#include "bench.h"

#include "base/mem.h"
#include "base/mono.h"
#include "speaker/speaker.h"

#include <event2/event.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

enum { QUIET_TURNS = 3, STEP_MS = 50, FLAGS_MAX = 16 };

#define HOME "/apis/metallb.io/v1beta1/namespaces/metallb-system/"

static struct {
    struct event_base *base;
    void (*test)(void);
    bool (*serve)(void);
} bench; /* global: the replaced function gets no argument from the test */

/* --- the loop --- */

void speaker_serve(bool (*serve)(void))
{
    bench.serve = serve;
}

struct event_base *speaker_base(void)
{
    return bench.base;
}

void speaker_run(void)
{
    for (int quiet = 0; bench.base != NULL && quiet < QUIET_TURNS; quiet++) {
        unsigned busy = fake_server.busy + fake_responders.rounds;

        event_base_loop(bench.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        if ((bench.serve != NULL && bench.serve()) ||
            busy != fake_server.busy + fake_responders.rounds)
            quiet = -1;
    }
}

void speaker_pass(int64_t ms)
{
    speaker_run();
    for (int64_t step; ms > 0; ms -= step) {
        step = ms < STEP_MS ? ms : STEP_MS;
        fake_clock.ns += step * NS_PER_MS;
        speaker_run();
    }
}

/* As with epoll_wait in net/loop.c: the program's function takes precedence over that of
 * libevent. */
__attribute__((visibility("default"))) int event_base_dispatch(struct event_base *base)
{
    bench.base = base;
    speaker_run();
    bench.test();
    bench.base = NULL;
    return 0;
}

/* The client is simulated, but the speaker still requires a server address. */
static int kubeconfig(void)
{
    static const char text[] = "{apiVersion: v1, kind: Config, current-context: c,\n"
                               "clusters: [{name: c, cluster: {server: 'http://127.0.0.1:1'}}],\n"
                               "contexts: [{name: c, context: {cluster: c, user: u}}],\n"
                               "users: [{name: u, user: {}}]}\n";
    int fd = memfd_create("kubeconfig", 0);

    assert_int_equal(write(fd, text, sizeof(text) - 1), sizeof(text) - 1);
    return fd;
}

void speaker_live(void (*test)(void), const char *flags)
{
    int fd = kubeconfig();
    CLEANUP(xfreep)
    char *all = xasprintf(
        "speaker --node-name=iris1 --namespace=metallb-system "
        "--pod-name=speaker-iris1 --port=0 --health-probe-port=0 "
        "--probe-interval=0 --control-socket= --log-level=none --kubeconfig=/proc/self/fd/%d %s",
        fd, flags);
    char *argv[FLAGS_MAX + 1] = {NULL}, *rest = all, *word;
    int argc = 0;

    while ((word = strsep(&rest, " ")) != NULL) {
        if (word[0] == '\0')
            continue;
        assert_true(argc < FLAGS_MAX);
        argv[argc++] = word;
    }
    bench.test = test;
    assert_int_equal(speaker_main(argc, argv), 0);
    assert_int_equal(fake_responders.sessions, 0);
    close(fd);
}

/* --- objects --- */

static const char * or (const char *text, const char *otherwise)
{
    return text != NULL ? text : otherwise;
}

void put_pool(const char *name, const char *addresses)
{
    CLEANUP(xfreep) char *path = xasprintf(HOME "ipaddresspools/%s", name);
    CLEANUP(xfreep)
    char *json = xasprintf("{\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"%s\"},"
                           "\"spec\":{\"addresses\":[\"%s\"]}}",
                           name, addresses);

    server_put(path, json);
}

void drop_pool(const char *name)
{
    CLEANUP(xfreep) char *path = xasprintf(HOME "ipaddresspools/%s", name);

    server_delete(path);
}

void put_advertisement(const char *kind, const char *name, const char *spec)
{
    CLEANUP(xfreep) char *path = xasprintf(HOME "%s/%s", kind, name);
    CLEANUP(xfreep)
    char *json = xasprintf("{\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"%s\"},"
                           "\"spec\":%s}",
                           name, spec);

    server_put(path, json);
}

void put_node(const char *name, const char *labels, const char *annotations, const char *status)
{
    CLEANUP(xfreep) char *path = xasprintf("/api/v1/nodes/%s", name);
    CLEANUP(xfreep)
    char *json = xasprintf(
        "{\"metadata\":{\"name\":\"%s\",\"labels\":{%s},\"annotations\":{%s}},\"status\":%s}", name,
        or (labels, ""), or (annotations, ""),
        or (status, "{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"192.0.2.1\"}]}"));

    server_put(path, json);
}

void put_service(const char *name, const char *address, const char *policy)
{
    CLEANUP(xfreep) char *path = xasprintf("/api/v1/namespaces/default/services/%s", name);
    CLEANUP(xfreep)
    char *ingress = address[0] != '\0' ? xasprintf("{\"ip\":\"%s\"}", address) : xstrdup("");
    CLEANUP(xfreep)
    char *json = xasprintf("{\"metadata\":{\"namespace\":\"default\",\"name\":\"%s\"},"
                           "\"spec\":{\"type\":\"LoadBalancer\",\"externalTrafficPolicy\":\"%s\"},"
                           "\"status\":{\"loadBalancer\":{\"ingress\":[%s]}}}",
                           name, or (policy, "Cluster"), ingress);

    server_put(path, json);
}

void drop_service(const char *name)
{
    CLEANUP(xfreep) char *path = xasprintf("/api/v1/namespaces/default/services/%s", name);

    server_delete(path);
}

#define SLICES "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/"

void put_slice(const char *name, const char *service, const char *node, bool ready)
{
    put_slice_with(name, service, node, ready, "192.0.2.7");
}

void put_slice_with(const char *name, const char *service, const char *node, bool ready,
                    const char *pod_ip)
{
    CLEANUP(xfreep) char *path = xasprintf(SLICES "%s", name);
    CLEANUP(xfreep)
    char *label = service[0] != '\0' ? xasprintf("\"kubernetes.io/service-name\":\"%s\"", service)
                                     : xstrdup("");
    CLEANUP(xfreep)
    char *json =
        xasprintf("{\"metadata\":{\"namespace\":\"default\",\"name\":\"%s\",\"labels\":{%s}},"
                  "\"addressType\":\"IPv4\",\"endpoints\":[{\"addresses\":[\"%s\"],"
                  "\"nodeName\":\"%s\",\"conditions\":{\"ready\":%s}}]}",
                  name, label, pod_ip, node, ready ? "true" : "false");

    server_put(path, json);
}

void drop_slice(const char *name)
{
    CLEANUP(xfreep) char *path = xasprintf(SLICES "%s", name);

    server_delete(path);
}

/* --- observed behaviour --- */

bool is_answered(const char *address)
{
    struct ip ip;

    assert_true(ip_parse(&ip, address));
    return fake_is_answered(ip, 0);
}

unsigned events_with(const char *text)
{
    unsigned n = 0;

    for (const char *at = text_str(&fake_server.events); (at = strstr(at, text)) != NULL; at++)
        n++;
    return n;
}
