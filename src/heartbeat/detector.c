/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The number of nodes selects the active state machine, mesh or ring. After a switch the previous
 * one keeps running: the mesh for MESH_LINGER_NS, since mesh-only releases have no goodbye message;
 * the ring until it has sent its goodbyes.
 */
#include "heartbeat/detector.h"

#include "base/mem.h"
#include "heartbeat/heartbeat_fsm.h"
#include "heartbeat/ring_fsm.h"

#include <stdlib.h>

#define MESH_LINGER_NS (10 * NS_PER_SEC) /* longer than gossip needs to reach all nodes */

enum kind { KIND_NONE, KIND_MESH, KIND_RING };

struct detector {
    enum kind kind;
    struct heartbeat *mesh;
    struct mono mesh_ends; /* unset: the mesh is active, or has stopped */
    struct ring *ring;
    uint64_t changes; /* of `kind` */
};

struct detector *detector_new(const struct heartbeat_options *options, struct mono now)
{
    struct detector *d = xcalloc(1, sizeof(*d));

    d->kind = KIND_MESH;
    d->mesh = heartbeat_new(options, now);
    d->ring = ring_new(options, now);
    return d;
}

struct detector *detector_free(struct detector *d)
{
    if (d == NULL)
        return NULL;
    heartbeat_free(d->mesh);
    ring_free(d->ring);
    free(d);
    return NULL;
}

/* --- selecting mesh or ring --- */

static bool all_know_rings(const struct heartbeat_peer *peers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!peers[i].knows_rings)
            return false;
    }
    return true;
}

static void change(struct detector *d, struct mono now, enum kind kind)
{
    if (d->kind == kind)
        return;
    if (d->kind == KIND_MESH)
        d->mesh_ends = mono_add(now, MESH_LINGER_NS);
    if (d->kind == KIND_RING)
        ring_set_peers(d->ring, now, NULL, 0);
    if (kind == KIND_MESH)
        d->mesh_ends = (struct mono){0};
    d->kind = kind;
    d->changes++;
}

const char *detector_set_peers(struct detector *d, struct mono now,
                               const struct heartbeat_peer *peers, size_t count)
{
    change(d, now,
           count < HEARTBEAT_NODES_MAX    ? KIND_MESH
           : all_know_rings(peers, count) ? KIND_RING
                                          : KIND_NONE);
    if (d->kind == KIND_MESH)
        (void)heartbeat_set_peers(d->mesh, now, peers, count); /* within the node limit */
    if (d->kind == KIND_RING)
        ring_set_peers(d->ring, now, peers, count);
    return d->kind == KIND_NONE ? "a member runs a release that has it only for 96 nodes" : NULL;
}

/* --- the machines --- */

static bool has_mesh(const struct detector *d)
{
    return d->kind == KIND_MESH || mono_is_set(d->mesh_ends);
}

static bool has_ring(const struct detector *d)
{
    return d->kind == KIND_RING || ring_has_contacts(d->ring);
}

void detector_on_packet(struct detector *d, struct mono now, const uint8_t *bytes, size_t len)
{
    if (heartbeat_is(HEARTBEAT_OF_RING, bytes, len))
        ring_on_packet(d->ring, now, bytes, len);
    else
        heartbeat_on_packet(d->mesh, now, bytes, len);
}

static void end_mesh(struct detector *d, struct mono now)
{
    if (!mono_is_due(d->mesh_ends, now))
        return;
    d->mesh_ends = (struct mono){0};
    (void)heartbeat_set_peers(d->mesh, now, NULL, 0); /* cannot fail without peers */
}

void detector_tick(struct detector *d, struct mono now)
{
    end_mesh(d, now);
    if (has_mesh(d))
        heartbeat_tick(d->mesh, now);
    if (has_ring(d))
        ring_tick(d->ring, now);
}

void detector_beat(struct detector *d, struct mono now)
{
    if (has_mesh(d))
        heartbeat_beat(d->mesh, now);
    if (has_ring(d))
        ring_beat(d->ring, now);
}

struct mono detector_deadline(const struct detector *d)
{
    struct mono deadline = {0};

    if (has_mesh(d))
        deadline = heartbeat_deadline(d->mesh);
    if (has_ring(d))
        deadline = mono_earlier(deadline, ring_deadline(d->ring));
    return deadline;
}

bool detector_next(struct detector *d, struct heartbeat_datagram *ret)
{
    return heartbeat_next(d->mesh, ret) || ring_next(d->ring, ret);
}

/* --- queries --- */

uint64_t detector_version(const struct detector *d)
{
    return d->changes + heartbeat_version(d->mesh) + ring_version(d->ring);
}

bool detector_is_out(const struct detector *d, uint64_t id)
{
    switch (d->kind) {
    case KIND_NONE:
        return false;
    case KIND_MESH:
        return heartbeat_is_out(d->mesh, id);
    case KIND_RING:
        return ring_is_out(d->ring, id);
    }
    return false;
}

bool detector_is_mesh(const struct detector *d)
{
    return d->kind == KIND_MESH;
}

bool detector_view(const struct detector *d, uint64_t id, struct heartbeat_view *ret)
{
    switch (d->kind) {
    case KIND_NONE:
        return false;
    case KIND_MESH:
        return heartbeat_view(d->mesh, id, ret);
    case KIND_RING:
        return ring_view(d->ring, id, ret);
    }
    return false;
}

struct mono detector_heard(const struct detector *d)
{
    return d->kind == KIND_RING ? ring_heard(d->ring) : heartbeat_heard(d->mesh);
}

uint64_t detector_dropped(const struct detector *d, enum heartbeat_drop why)
{
    return heartbeat_dropped(d->mesh, why) + ring_dropped(d->ring, why);
}
