/* SPDX-License-Identifier: Apache-2.0 */
/* The last error of a peer, as the status shows it. */
#include "bgp/bgp_fsm_int.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

void bgp_fsm_set_error(struct bgp_fsm *f, enum bgp_side c, enum bgp_why why, const char *text)
{
    if (f->conns[c == BGP_SIDE_OUT ? BGP_SIDE_IN : BGP_SIDE_OUT].phase >= BGP_PHASE_OPEN_CONFIRM)
        return;
    if (why == BGP_WHY_CLOSED && f->why == BGP_WHY_MESSAGE)
        return;
    f->why = why;
    text_done(&f->last_error);
    text_add(&f->last_error, text);
}

void bgp_fsm_set_notification(struct bgp_fsm *f, enum bgp_side c, enum bgp_why why, const char *who,
                              const struct bgp_error *e)
{
    CLEANUP(text_done) struct text text = {0};

    text_printf(&text, "%s sent ", who);
    bgp_error_print(&text, e);
    bgp_fsm_set_error(f, c, why, text_str(&text));
}

static enum bgp_why why_of_errno(int error)
{
    switch (error) {
    case 0:
    case EPIPE:
    case ECONNRESET:
    case ECONNABORTED:
    case ECONNREFUSED:
        return BGP_WHY_CLOSED;
    default:
        return BGP_WHY_OTHER;
    }
}

void bgp_fsm_set_errno(struct bgp_fsm *f, enum bgp_side c, int error)
{
    const char *name = strerrordesc_np(error);
    CLEANUP(text_done) struct text text = {0};

    if (error == 0)
        text_add(&text, "the peer closed the connection");
    else if (name != NULL)
        text_add(&text, name);
    else
        text_printf(&text, "error %d", error);
    text.chars[0] = (char)tolower((unsigned char)text.chars[0]);
    bgp_fsm_set_error(f, c, why_of_errno(error), text_str(&text));
}
