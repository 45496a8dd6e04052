/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of one BFD session (RFC 5880 section 6.8): asynchronous mode, the peer may use
 * Demand mode, echo (RFC 5881). Pure: takes packets and the time, returns actions.
 *
 * Intervals exist in three forms. Wanted: from the parameters, at least a second unless Up.
 * Announced: in our packets. In force: those that we use. While Up, announcing other intervals
 * starts a Poll sequence; a longer transmit interval or a shorter detection time is in force only
 * after it (section 6.8.3). Further changes wait until it has ended.
 */
#pragma once

#include "base/macro.h"
#include "base/mono.h"
#include "bfd/bfd_wire.h"

#define BFD_SLOW_US UINT32_C(1000000) /* shortest interval unless Up (RFC 5880 section 6.8.3) */

/* What the caller must do, in this order. */
enum bfd_act {
    BFD_ACT_FINAL = 1 << 0,   /* send bfd_fsm_packet(f, true), outside the schedule */
    BFD_ACT_SEND = 1 << 1,    /* send bfd_fsm_packet(f, false), then call bfd_fsm_sent */
    BFD_ACT_ECHO = 1 << 2,    /* send an echo, then call bfd_fsm_echo_sent */
    BFD_ACT_CHANGED = 1 << 3, /* the state has changed */
    BFD_ACT_UP = 1 << 4,
    BFD_ACT_DOWN = 1 << 5, /* no longer Up, and neither side has set AdminDown */
};

struct bfd_timers {
    uint32_t tx_us, rx_us;
};

/* From the peer's last packet. */
struct bfd_remote {
    uint32_t discriminator; /* 0: no packet within the detection time */
    enum bfd_state state;
    bool demand;
    uint8_t multiplier;
    uint32_t tx_us, rx_us, echo_us;
};

struct bfd_fsm {
    struct bfd_params params;
    uint32_t discriminator; /* ours, not 0 */
    uint32_t echo_rx_us;    /* our Required Min Echo RX; 0: we do not return echoes */
    uint64_t random;        /* state of random_next */

    enum bfd_state state, from; /* from: the previous state */
    enum bfd_diag diag;         /* of the last change; sent in packets */
    enum bfd_diag down_diag;    /* why it was last no longer Up */
    struct mono since;
    struct bfd_remote remote;
    uint32_t
        expired; /* the peer's discriminator before its detection time expired: see on_silence */

    struct bfd_timers said, in_force; /* said: announced */
    bool polling;
    struct mono poll_began;
    struct mono poll_quiet; /* until then a Final may belong to the last Poll sequence */

    struct mono sent, next_send;
    uint32_t planned_us; /* the interval that next_send is based on; 0: no periodic packets */
    struct mono heard;   /* the last packet of the peer */
    struct mono silent;  /* when the detection time expires */
    bool extended;       /* it was extended because we were late */

    bool echo_path; /* echoes can be sent: single-hop, IPv4, MAC address known */
    bool echoing;
    struct mono next_echo, echo_silent;
    bool echo_extended;
};

void bfd_fsm_init(struct bfd_fsm *f, const struct bfd_params *params, uint32_t discriminator,
                  uint64_t seed, struct mono now);

/* A valid packet of this session. Packets are ignored in AdminDown. */
NODISCARD unsigned bfd_fsm_receive(struct bfd_fsm *f, struct mono now, const struct bfd_packet *p);

/*
 * Call it at bfd_fsm_deadline, after bfd_fsm_receive for all packets that have arrived. If the call
 * is late by more than the peer's interval, our process was stalled: the detection time is extended
 * once by that delay.
 */
NODISCARD unsigned bfd_fsm_tick(struct bfd_fsm *f, struct mono now);
struct mono bfd_fsm_deadline(const struct bfd_fsm *f); /* may be unset */

struct bfd_packet bfd_fsm_packet(const struct bfd_fsm *f, bool final);
void bfd_fsm_sent(struct bfd_fsm *f, struct mono now); /* also after a failed attempt */

NODISCARD unsigned bfd_fsm_change(struct bfd_fsm *f, struct mono now,
                                  const struct bfd_params *params);
/* Sets our Required Min Echo RX. It needs no Poll sequence. */
NODISCARD unsigned bfd_fsm_offer_echo(struct bfd_fsm *f, uint32_t echo_rx_us);

NODISCARD unsigned bfd_fsm_admin_down(struct bfd_fsm *f, struct mono now);
NODISCARD unsigned bfd_fsm_admin_up(struct bfd_fsm *f, struct mono now);

/* Echoes can be sent or not; one was sent; one came back. */
void bfd_fsm_set_echo_path(struct bfd_fsm *f, struct mono now, bool known);
void bfd_fsm_echo_sent(struct bfd_fsm *f, struct mono now);
void bfd_fsm_echo_received(struct bfd_fsm *f, struct mono now);

/* The intervals in force; 0: none. */
uint32_t bfd_fsm_transmit_us(const struct bfd_fsm *f);
int64_t bfd_fsm_detect_ns(const struct bfd_fsm *f);
/* The longest detection time that the peer may use for us; 0: no packet of the peer yet. */
int64_t bfd_fsm_remote_detect_ns(const struct bfd_fsm *f);
