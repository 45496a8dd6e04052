/* SPDX-License-Identifier: Apache-2.0 */

// A server for Pods that answers each TCP or UDP message with ".". For two seconds after SIGTERM it
// answers "E", which asks the client to close its connection. "echo busy" only uses CPU time.
// The TCP message "N" also gets the host's name, after that character.
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PORT = 8080, EVENTS = 256, BACKLOG = 1024, GRACE_S = 2 };

static volatile sig_atomic_t is_ending; /* global: a signal handler has no argument */

static void on_signal(int signum)
{
    if (signum == SIGALRM)
        _exit(0);
    is_ending = 1;
    alarm(GRACE_S);
}

static void watch(int poll, int fd)
{
    epoll_ctl(poll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN, .data.fd = fd});
}

static int open_port(int poll, int type)
{
    struct sockaddr_in6 at = {.sin6_family = AF_INET6, .sin6_port = htons(PORT)}; // and IPv4
    int fd = socket(AF_INET6, type | SOCK_NONBLOCK, 0);

    if (bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 ||
        (type == SOCK_STREAM && listen(fd, BACKLOG) != 0)) {
        perror("echo");
        _exit(1);
    }
    watch(poll, fd);
    return fd;
}

static ssize_t answer_tcp(int fd, char request)
{
    char reply[128] = {is_ending ? 'E' : '.'};

    if (request == 'N')
        gethostname(reply + 1, sizeof(reply) - 2);
    return send(fd, reply, strlen(reply), MSG_NOSIGNAL);
}

static void answer(int poll, int tcp, int udp, int fd)
{
    struct sockaddr_in6 from;
    socklen_t len = sizeof(from);
    char message[256];

    if (fd == tcp) {
        while ((fd = accept(tcp, NULL, NULL)) >= 0)
            watch(poll, fd);
    } else if (fd == udp) {
        while (recvfrom(udp, message, sizeof(message), 0, (struct sockaddr *)&from, &len) >= 0)
            sendto(udp, ".", 1, 0, (struct sockaddr *)&from, len);
    } else if (read(fd, message, sizeof(message)) <= 0 || answer_tcp(fd, message[0]) < 0) {
        close(fd);
    }
}

int main(int argc, char **argv)
{
    int poll = epoll_create1(0);
    int tcp = open_port(poll, SOCK_STREAM), udp = open_port(poll, SOCK_DGRAM);

    signal(SIGTERM, on_signal);
    signal(SIGALRM, on_signal);
    if (argc == 2 && strcmp(argv[1], "busy") == 0) {
        while (!is_ending)
            continue;
        return 0;
    }
    for (;;) {
        struct epoll_event events[EVENTS];
        int n = epoll_wait(poll, events, EVENTS, -1);

        for (int i = 0; i < n; i++)
            answer(poll, tcp, udp, events[i].data.fd);
    }
}
