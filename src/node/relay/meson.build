lib_relay = static_library('relay',
  files(
    'handoff.c',
    'handoff_checks.c',
    'handoff_fsm.c',
    'handoff_note_wire.c',
    'handoff_pace_fsm.c',
    'other_proxy.c',
    'proxy_rules_fsm.c',
    'relay.c',
    'relay_fsm.c',
    'relay_link.c',
    'relay_members.c',
    'relay_shares.c',
    'relay_wire.c',
  ),
  dependencies: [netfilter, membership],
  include_directories: src_inc)
relay = declare_dependency(link_with: lib_relay, dependencies: [netfilter, membership], include_directories: src_inc)
