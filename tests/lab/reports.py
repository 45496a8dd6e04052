# SPDX-License-Identifier: Apache-2.0
"""The digests in a speaker's report. They must not change between releases, so the tests compute them on their own."""


def _digest(text):
    value = 0xcbf29ce484222325
    for byte in text.encode() + b"\0":
        value = (value ^ byte) * 0x100000001b3 % 2**64
    return value >> 32 | 1


def _peer_id(spec):
    flags = " ".join(str(int(bool(spec.get(key)))) for key in ("dualStackAddressFamily", "enableGracefulRestart", "bfdProfile"))
    return _digest(f"{spec['peerAddress']} {spec.get('peerPort', 179)}  {spec.get('vrf', '')}  {spec.get('sourceAddress', '<nil>')}  "
                   f"{spec['myASN']} {spec.get('localASN', 0)} {spec['peerASN']} {flags}")


def established(*peers):
    """The key `established` for these BGPPeers, which have a peerAddress and a peerASN."""
    return {peer["metadata"]["name"]: _peer_id(peer["spec"]) for peer in peers}


def pools_id(*pools):
    """The key `pools` for these IPAddressPools, which have CIDRs and an L2Advertisement."""
    return _digest("".join(sorted(f"{pool['metadata']['name']} 1 {' '.join(pool['spec']['addresses'])}\n" for pool in pools)))
