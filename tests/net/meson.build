# Programs that the tests in network namespaces drive. tests/conftest.py finds them.

# Code shared by the test programs.
tool = declare_dependency(link_with: static_library('tool', 'tool.c', dependencies: [net]),
  include_directories: include_directories('.'), dependencies: [net])
announce_tool = executable('announce_tool', 'announce_tool.c', dependencies: [status, tool])
bfd_tool = executable('bfd_tool', 'bfd_tool.c', dependencies: [bfd, tool])
links_tool = executable('links_tool', 'links_tool.c', dependencies: [net, tool])
ra_tool = executable('ra_tool', 'ra_tool.c', dependencies: [peering, tool])
# For benchmarks.
bgp_tool = executable('bgp_tool', 'bgp_tool.c', dependencies: [bgp, tool])
