/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/control_plane_change.h"

#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void change_add_note(struct change *ch, const char *setting, const char *fmt, ...)
{
    va_list ap;

    ch->notes = array_grow(ch->notes, &ch->cap, ch->count + 1, sizeof(*ch->notes));
    va_start(ap, fmt);
    ch->notes[ch->count++] = (struct change_note){xstrdup(setting), xvasprintf(fmt, ap)};
    va_end(ap);
}

void change_done(struct change *ch)
{
    for (size_t i = 0; i < ch->count; i++) {
        free(ch->notes[i].setting);
        free(ch->notes[i].text);
    }
    free(ch->notes);
    *ch = (struct change){0};
}

const char *change_reason_of(const struct change_reason *all, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        size_t len = strcspn(all[i].name, "*");

        if (strncmp(all[i].name, name, len) == 0 && (all[i].name[len] == '*' || name[len] == '\0'))
            return all[i].text;
    }
    return NULL;
}

static void print_steps(const struct control_plane *c, const struct change *ch)
{
    const struct ip_text ip = ip_format(c->ips.items[0]);
    int step = 1;

    puts("\nThe change:");
    if (ch->ends_all == NULL)
        printf("%d. On every node but the one that has %s (`ip address show to %s` prints it):\n"
               "     %s\n",
               step++, ip.s, ip.s, ch->ends_here);
    if (c->is_systemd)
        printf("%d. On the node that has the address, run the command above, and:\n"
               "     systemctl enable --now steellb-control-plane\n",
               step++);
    else
        printf("%d. On the node that has the address, run the command above. Wait until the Pod "
               "runs:\n"
               "     kubectl get pods -n kube-system | grep steellb-control-plane\n",
               step++);
    printf("%d. %s %s, which takes the address off the interface:\n     %s\n", step++,
           ch->ends_all == NULL ? "There, end" : "End", ch->program,
           ch->ends_all == NULL ? ch->ends_here : ch->ends_all);
    printf("%d. Copy the files to the other nodes, with the commands that step %d has printed.\n",
           step, step - 2);
}

void control_plane_print_change(const struct control_plane *c, const struct change *ch)
{
    CLEANUP(text_done) struct text command = {0};

    control_plane_add_command(&command, c);
    printf("%s --write=%s\n", text_str(&command), c->is_systemd ? "/etc" : "/etc/kubernetes");
    if (ch->count > 0)
        printf("\n%s without an option:\n", ch->settings);
    for (size_t i = 0; i < ch->count; i++)
        printf("  %-28s  %s\n", ch->notes[i].setting, ch->notes[i].text);
    if (ch->hint != NULL)
        printf("\n%s\n", ch->hint);
    print_steps(c, ch);
}
