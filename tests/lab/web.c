/* SPDX-License-Identifier: Apache-2.0 */

// An HTTP server for Pods. Each answer is the host name, which is the name of the Pod.
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT 8080

static void leave(int signum)
{
    (void)signum;
    _exit(0);
}

static void answer(int client)
{
    char request[4096], name[256] = "";
    if (read(client, request, sizeof(request)) > 0) {
        gethostname(name, sizeof(name) - 1);
        dprintf(client, "HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\n\r\n%s\n", name);
    }
    close(client);
}

int main(void)
{
    struct sockaddr_in6 at = {.sin6_family = AF_INET6, .sin6_port = htons(PORT)}; // and IPv4
    int server = socket(AF_INET6, SOCK_STREAM, 0), on = 1;

    signal(SIGTERM, leave); // the first process of a container has no default action
    signal(SIGPIPE, SIG_IGN);
    signal(SIGCHLD, SIG_IGN);
    setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (bind(server, (struct sockaddr *)&at, sizeof(at)) != 0 || listen(server, 64) != 0) {
        perror("web");
        return 1;
    }
    for (;;) {
        int client = accept(server, NULL, NULL);
        // A process for each, because a client behind a node that fails never sends its request.
        if (client >= 0 && fork() == 0) {
            close(server);
            answer(client);
            _exit(0);
        }
        close(client);
    }
}
