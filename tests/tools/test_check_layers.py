# SPDX-License-Identifier: Apache-2.0
import pathlib
import shutil
import subprocess

import pytest

from tree import check, write

GOOD = {
    "src/main.c": '#include "cli/cli.h"\n#include "speaker/speaker.h"\n#include <stdio.h>\n',
    "src/core/base/ip.h": "#pragma once\n",
    "src/core/model/object.h": '#include "base/ip.h"\n',
    "src/policy/decide/decide.h": '#include "model/object.h"\n',
    "src/policy/decide/l2.c": '#include "decide/decide.h"\n#include "base/ip.h"\n',
    "src/system/net/link.h": '#include "model/object.h"\n#include <event2/event.h>\n',
    "src/protocols/l2/arp_wire.h": '#include "base/ip.h"\n',
    "src/protocols/l2/arp_wire.c": '#include "l2/arp_wire.h"\n',
    "src/protocols/l2/arp.h": '#include "net/link.h"\n',
    "src/protocols/l2/arp.c": '#include "l2/arp.h"\n#include "l2/arp_wire.h"\n',
    "src/protocols/bgp/bgp.h": '#include "net/link.h"\n',
    "src/node/announce/announce.h": '#include "l2/arp.h"\n#include "bgp/bgp.h"\n#include "decide/decide.h"\n',
    "src/daemons/speaker/speaker.h": '#include "announce/announce.h"\n',
    "src/protocols/bgp/bgp_int.h": '#include "bgp/bgp.h"\n',
    "src/protocols/bgp/bgp.c": '#include "bgp/bgp_int.h"\n',
    "tests/unit/protocols/bgp/test_bgp.c": '#include "bgp/bgp.h"\n#include "fixture.h"\n/* #include "bgp/bgp_int.h" */\n',
    "src/commands/cli/cli.h": '#include "decide/decide.h"\n// #include "main/nothing.h"\n/* #include "x.h" */\n',
}


def test_good_tree(tmp_path):
    write(tmp_path, GOOD)
    assert check("layers", tmp_path) == (0, "layers: %d files, clean\n" % len(GOOD))


@pytest.mark.parametrize("name, text, want", [
    ("src/core/base/ip.c", '#include "model/object.h"\n', "src/core/base/ip.c:1: base must not include"),
    ("src/core/model/object.c", '\n#  include "decide/decide.h"\n', "src/core/model/object.c:2: model must not include"),
    ("src/policy/ipam/ipam.c", '#include "decide/decide.h"\n', "src/policy/ipam/ipam.c:1: ipam must not include"),
    ("src/policy/decide/bgp.c", '#include "net/link.h"\n', "decide must not include"),
    ("src/system/manifest/files.c", '#include "net/link.h"\n', "manifest must not include"),
    ("src/system/net/raw.c", '#include "l2/arp.h"\n', "net must not include"),
    ("src/protocols/bgp/bgp_session.c", '#include "l2/arp_wire.h"\n', "bgp must not include"),
    ("src/daemons/speaker/speaker.c", '#include "cli/cli.h"\n', "speaker must not include"),
    ("src/protocols/l2/x.c", '#include "arp.h"\n', '"arp.h" is not a file of src'),
    ("src/attic/x.c", "\n", "no module named attic"),
])
def test_module_that_is_not_known(tmp_path, name, text, want):
    write(tmp_path, dict(GOOD, **{name: text}))
    status, output = check("layers", tmp_path)
    assert status == 1 and want in output


@pytest.mark.parametrize("name", ["tests/unit/protocols/bgp/test_bgp.c", "tests/unit/protocols/peering/world.h"])
def test_private_header_in_a_unit_test(tmp_path, name):
    write(tmp_path, dict(GOOD, **{name: '#include "base/ip.h"\n#include "bgp/bgp_int.h"\n'}))
    status, output = check("layers", tmp_path)
    assert status == 1
    assert output.startswith('%s:2: a unit test must not include the private header "bgp/bgp_int.h"\n' % name)


@pytest.mark.parametrize("name, text, want", [
    ("src/protocols/l2/arp_wire.c", '#include "net/link.h"\n', 'src/protocols/l2/arp_wire.c: pure, but reaches "net/link.h"\n'),
    ("src/protocols/l2/arp_fsm.c", '#include "l2/arp.h"\n', 'pure, but reaches "net/link.h" (through l2/arp.h)'),
    ("src/protocols/l2/arp_responder.c", '#include "decide/decide.h"\n', 'pure, but reaches "decide/decide.h"'),
    ("src/protocols/l2/arp_wire.c", "#include <event2/event.h>\n", "pure, but includes <event2/event.h>"),
    ("src/policy/decide/l2.c", "#include <sys/socket.h>\n", "pure, but includes <sys/socket.h>"),
    ("src/policy/ipam/ipam.c", "#include <time.h>\n", "pure, but includes <time.h>"),
])
def test_impure(tmp_path, name, text, want):
    write(tmp_path, dict(GOOD, **{name: text}))
    status, output = check("layers", tmp_path)
    assert status == 1 and want in output


@pytest.mark.parametrize("name, header, is_allowed", [
    ("node/relay/relay.c", "requests/rules_wire.h", True),
    ("node/relay/relay.c", "conntrack/conntrack.h", False),
    ("netfilter/requests/held_path.h", "tables/nft.h", False),
    ("netfilter/rules/return_path.c", "returns/return_policy.h", False),
    ("netfilter/rules_server/rules_server.c", "conntrack/conntrack.h", True),
    ("netfilter/rules/rules_process.c", "rules_server/rules_child.h", True),
    ("netfilter/rules/rules_process.h", "rules_server/rules_child.h", False),
    ("daemons/run/run.c", "tables/nft.h", False),
])
def test_privilege_boundary(tmp_path, name, header, is_allowed):
    write(tmp_path, {**GOOD, f"src/{name}": f'#include "{header}"\n', f"src/netfilter/{header}": "#pragma once\n"})
    status, output = check("layers", tmp_path)
    assert (status, f'must not include "{header}"' in output) == ((0, False) if is_allowed else (1, True))


@pytest.mark.parametrize("listed, want", [
    ("–", "bgp must not include"),
    ("`net`, `cli`", "lists cli, which must have a row above it"),
    ("`net`, `tables`, `returns`, `conntrack`, `rules_server`", "lists conntrack, returns, rules_server, tables, which needs NET_ADMIN"),
])
def test_the_page_decides(tmp_path, listed, want):
    root = pathlib.Path(__file__).resolve().parents[2]
    page = [f"| `bgp` | BGP | {listed} |" if line.startswith("| `bgp` |") else line
            for line in (root / "docs/internals/architecture.md").read_text().splitlines()]
    write(tmp_path, {**GOOD, "docs/internals/architecture.md": "\n".join(page), "tools/source.py": (root / "tools/source.py").read_text()})
    done = subprocess.run([shutil.copy(root / "tools/check-layers", tmp_path / "tools"), tmp_path], capture_output=True, text=True)
    assert done.returncode == 1 and want in done.stdout + done.stderr
