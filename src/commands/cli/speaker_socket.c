/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/speaker_socket.h"

#include "base/fd.h"
#include "base/mem.h"
#include "net/local_socket.h"
#include "status/control.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

static int connect_to(int *ret_fd, const char *path, int seconds, struct err *err)
{
    struct control_address address;
    const struct timeval patience = {.tv_sec = seconds};
    CLEANUP(fd_closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return err_set(err, -errno, "%s", strerror(errno));
    if (control_address_fill(&address, path, err) < 0)
        return err->code;
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience,
                     sizeof(patience)); /* without it, waits longer */
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)); /* for connect */
    if (connect(fd, (const struct sockaddr *)&address.un, address.len) < 0)
        return err_set(
            err, -errno,
            "%s: %s; is `steellb run` running, or `steellb speaker`, with this --control-socket?",
            path, strerror(errno));
    if (*path == '@' && !local_socket_trusts(fd))
        return err_set(err, -EACCES, "%s: a process of another user listens there", path);
    *ret_fd = fd_hand_over(&fd);
    return 0;
}

static int connect_to_any(int *ret_fd, const char *path, int seconds, struct err *err)
{
    CLEANUP(err_done) struct err no_speaker = {0};
    CLEANUP(xfreep) char *name = NULL;

    if (path != NULL)
        return connect_to(ret_fd, path, seconds, err);
    if (connect_to(ret_fd, DEFAULT_CONTROL_SOCKET, seconds, err) == 0)
        return 0;
    name = control_address_of_container();
    if (connect_to(ret_fd, SPEAKER_CONTROL_SOCKET, seconds, &no_speaker) < 0 &&
        connect_to(ret_fd, name, seconds, &no_speaker) < 0)
        return getenv("KUBERNETES_SERVICE_HOST") == NULL
                   ? err->code /* the error of the default socket */
                   : err_set(err, err->code,
                             "no speaker answers in this Pod; `kubectl steellb status` shows those "
                             "of all nodes, and with --node=NODE asks one");
    err_done(err);
    return 0;
}

/* The speaker may have answered and closed the connection before it read the request. */
static void send_request(int fd, const char *request)
{
    CLEANUP(xfreep) char *line = xasprintf("%s\n", request);

    (void)send(fd, line, strlen(line), MSG_NOSIGNAL); /* a failure shows when the answer is read */
}

int speaker_socket_request(int *ret_fd, const char *path, const char *request, int seconds,
                           struct err *err)
{
    int r = connect_to_any(ret_fd, path, seconds, err);

    if (r == 0)
        send_request(*ret_fd, request);
    return r;
}
