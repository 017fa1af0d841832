# What an installation needs beside the programs: files for CMake, man pages, and the files for systemd and udev.
# debian/, helm/ and the Containerfile package the result. systemd/conclave.service shows how a node is run.
prefix = get_option('prefix')
foreach name : ['conclave-config.cmake', 'conclave-config-version.cmake']
  configure_file(input: 'cmake' / name + '.in', output: name, format: 'cmake@',
    configuration: {'libdir': prefix / get_option('libdir'), 'includedir': prefix / get_option('includedir'),
      'version': meson.project_version(), 'pointer_bytes': cc.sizeof('void *')},
    install_dir: get_option('libdir') / 'cmake/conclave')
endforeach

programs = (is_variable('conclave_cli') ? [conclave_cli] : []) + (server ? [conclave_tools, conclaved] : [])
programs += gateway ? [conclave_gateway, conclave_import] : []
programs += server ? [conclave_bench] : []
installable = programs + [libconclave_shared, libconclave_static] + (server ? [libconclave_dpdk] : [])
installable += get_option('python') ? [python_native] : []
installable += is_variable('dissector') ? [dissector] : []
foreach program : meson.can_run_host_binaries() ? programs : []
  installable += custom_target(output: program.name() + '.1', command: [find_program('man_page.py'), program],
    capture: true, install: true, install_dir: get_option('mandir') / 'man1', install_tag: 'man')
endforeach
# `meson install` builds all tests first, whatever their build_by_default says. To avoid that, build this
# target, and install with --no-rebuild.
alias_target('installable', installable)

if server
  # The units name the default prefix, so that they also work as they are.
  units = files('systemd/conclave.service', 'systemd/conclave-keys.service')
  foreach unit : units + (gateway ? files('systemd/conclave-gateway.service') : [])
    configure_file(input: unit, output: '@PLAINNAME@', capture: true, install_dir: 'lib/systemd/system',
      command: ['sed', '-e', '/^#/!s|/usr/local/bin|' + prefix / get_option('bindir') + '|',
        '-e', '/^#/!s|/usr/local/libexec|' + prefix / get_option('libexecdir') + '|',
        '-e', 's|/usr/local/share|' + prefix / get_option('datadir') + '|', '@INPUT@'])
  endforeach
  install_data('systemd/copy-key', install_dir: get_option('libexecdir') / 'conclave')
  install_data('systemd/vfio-pci.conf', 'systemd/af_xdp.conf', 'systemd/af_packet.conf', 'systemd/mlx5.conf',
    'systemd/hugepages.conf', 'systemd/vfio-noiommu.conf',
    install_dir: get_option('datadir') / 'conclave/systemd')
  install_data('systemd/sysusers.conf', rename: 'conclave.conf', install_dir: 'lib/sysusers.d')
  install_data('systemd/60-conclave.rules', install_dir: 'lib/udev/rules.d')
endif
if gateway
  install_data('systemd/sysusers-gateway.conf', rename: 'conclave-gateway.conf', install_dir: 'lib/sysusers.d')
endif
