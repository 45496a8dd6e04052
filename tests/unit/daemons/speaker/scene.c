/* SPDX-License-Identifier: Apache-2.0 */
#include "scene.h"

#include "../../system/kube/fake_writes.h"
#include "base/mem.h"
#include "kube/kube_api.h"

#include <netinet/in.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

void scene_play(void **state)
{
    const struct scene *s = *state;
    sigset_t none;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL); /* an earlier speaker has blocked them at its end */
    fake_interface_put("eth0", 2, "198.18.0.1/16");
    put_node("iris1", NULL, NULL, NULL);
    put_pool("lan", "198.18.1.0/24");
    put_advertisement("l2advertisements", "all", "{}");
    speaker_serve(router_serve);
    if (s->before != NULL)
        s->before();
    speaker_live(s->test, s->flags);
}

int scene_clear(void **state)
{
    (void)state;
    server_reset();
    router_reset();
    fake_interfaces_reset();
    return 0;
}

static const char *namespace_of(enum object_kind kind)
{
    if (kind == OBJ_NODE || kind == OBJ_NAMESPACE)
        return "";
    return kind == OBJ_SERVICE || kind == OBJ_ENDPOINT_SLICE ? "default" : "metallb-system";
}

void scene_put(enum object_kind kind, const char *name, const char *meta, const char *rest)
{
    CLEANUP(xfreep) char *path = kube_path(kind, namespace_of(kind), name, NULL);
    CLEANUP(xfreep)
    char *json =
        xasprintf("{'metadata':{'namespace':'%s','name':'%s'%s%s}%s%s}", namespace_of(kind), name,
                  *meta != '\0' ? "," : "", meta, *rest != '\0' ? "," : "", rest);

    for (char *at = json; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    server_put(path, json);
    speaker_run();
}

void scene_delete(enum object_kind kind, const char *name)
{
    CLEANUP(xfreep) char *path = kube_path(kind, namespace_of(kind), name, NULL);

    assert_non_null(server_object(path));
    server_delete(path);
    speaker_run();
}

void scene_announce(const char *name, const char *ip)
{
    put_slice(name, name, "iris1", true);
    put_service(name, ip, NULL);
    speaker_run();
}

void scene_use_bgp(void)
{
    put_advertisement("bgpadvertisements", "routes", "{}");
    put_peer("tor", "198.18.0.2");
    scene_delete(OBJ_L2_ADVERTISEMENT, "all");
}

static unsigned free_port(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    socklen_t len = sizeof(at);

    assert_int_equal(bind(fd, (const struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    close(fd);
    return ntohs(at.sin_port);
}

char *scene_gossip_flags(const char *more)
{
    return xasprintf(
        "--ml-bindaddr=127.0.0.1 --ml-bindport=%u --ml-labels=app=x --fast-detect=off %s",
        free_port(), more);
}

static bool serve_reports(void)
{
    for (size_t i = 0; i < fake_server.count; i++) {
        CLEANUP(xfreep) char *body = NULL;
        unsigned status;

        if (fake_server.requests[i].fetch == NULL)
            continue;
        status = server_write(fake_server.requests[i].line, &body);
        server_answer(i, 0, status, body);
        return true;
    }
    return router_serve();
}

void scene_keep_reports(void)
{
    fake_server.holds = "configurationstates";
    speaker_serve(serve_reports);
}

bool scene_reports(const char *text)
{
    CLEANUP(xfreep)
    char *state = json_dumps(server_object(OWN_API "configurationstates/speaker-iris1"), 0);

    return state != NULL && strstr(state, text) != NULL;
}
