# One static library per module, in dependency order: a module links only modules above it in this list.
src_inc = include_directories('.')

subdir('base')
subdir('model')
subdir('config')
subdir('ipam')
subdir('decide')
subdir('plan')
subdir('manifest')
if has_sockets
  subdir('kube')
endif
if is_whole
  subdir('net')
  subdir('netfilter')
  subdir('health')
  subdir('l2')
  subdir('probe')
  subdir('trace')
  subdir('bgp')
  subdir('bfd')
  subdir('peering')
  subdir('gossip')
  subdir('heartbeat')
  subdir('membership')
  subdir('monitor')
  subdir('relay')
  subdir('announce')
  subdir('status')
  subdir('http')
  subdir('webhook')
  subdir('controller')
  subdir('speaker')
  subdir('run')
endif
subdir('cli')
subdir('web')
if has_sockets
  subdir('migrate')
  subdir('adopt')
  subdir('control_plane')
endif
subdir('portable')

if not is_whole
  executable('steellb', this_build, dependencies: portable, name_suffix: has_sockets ? [] : 'wasm')
  subdir_done()
endif

# The cross files of tools/sysroot link the program statically. The tests stay dynamic, for cmocka.
static_link_args = meson.get_external_property('static_link_args', [])
steellb = executable('steellb', 'main.c', this_build,
  static_link_args == [] ? [] : 'net/host_modules.c',
  link_args: static_link_args + ['-static-libgcc'], # the unwinder of base/crash.c
  dependencies: [cli, adopt, control_plane, controller, speaker, run, web],
  include_directories: src_inc,
  install: true)

# kubectl finds its plugins, and their completion, by name.
foreach name : ['kubectl-steellb', 'kubectl_complete-steellb']
  install_symlink(name, pointing_to: 'steellb', install_dir: get_option('bindir'))
endforeach
