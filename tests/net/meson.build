# Tests in network namespaces: real sockets, real peers. They skip (77) where they may not make
# namespaces. The program that a test drives is named in its environment: NAME_TOOL.
python = find_program('/usr/bin/python3', 'python3')

# Code shared by the test programs.
tool = declare_dependency(link_with: static_library('tool', 'tool.c', dependencies: [net]),
  include_directories: include_directories('.'), dependencies: [net])
announce_tool = executable('announce_tool', 'announce_tool.c', dependencies: [status, tool])
bfd_tool = executable('bfd_tool', 'bfd_tool.c', dependencies: [bfd, tool])
links_tool = executable('links_tool', 'links_tool.c', dependencies: [net, tool])
ra_tool = executable('ra_tool', 'ra_tool.c', dependencies: [peering, tool])
# For tests of BGP, and for benchmarks.
bgp_tool = executable('bgp_tool', 'bgp_tool.c', dependencies: [bgp, tool])

foreach name, program : {
  'announce': announce_tool,
  'bfd': bfd_tool,
  'links': links_tool,
  'ra': ra_tool,
}
  test('net_' + name, python, suite: 'net', is_parallel: false, timeout: 300, depends: program,
    env: {name.to_upper() + '_TOOL': program.full_path()},
    args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider',
      meson.current_source_dir() / 'test_' + name + '.py'])
endforeach
