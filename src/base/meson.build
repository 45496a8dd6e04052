lib_base = static_library('base',
  files(
    'bitset.c',
    'duration.c',
    'err.c',
    'fd.c',
    'flags.c',
    'ip.c',
    'log.c',
    'lru.c',
    'map.c',
    'mem.c',
    'metrics.c',
    'mono.c',
    'similar.c',
    'text.c',
    'thread.c',
    'wire.c',
  ),
  include_directories: src_inc)
base = declare_dependency(link_with: lib_base, include_directories: src_inc)

lib_commit = static_library('commit',
  vcs_tag(input: 'commit.c.in', output: 'commit.c', fallback: 'unknown',
    command: ['sh', '-c', 'git describe --always --exclude="*" --abbrev=12 --dirty 2>/dev/null']),
  include_directories: src_inc)
