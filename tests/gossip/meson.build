# Interoperability with memberlist, which is built with Go on the first run.
gossip_tool = executable('gossip_tool', 'gossip_tool.c', dependencies: [membership, tool])

test('gossip_memberlist', python, suite: 'gossip', is_parallel: false, timeout: 300, depends: gossip_tool,
  env: {'GOSSIP_TOOL': gossip_tool.full_path()},
  args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', meson.current_source_dir() / 'test_memberlist.py'])
