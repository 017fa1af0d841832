test('harness', python_test, args: [meson.project_build_root(), files('test_harness.py')],
  depends: [conclaved, conclave_cli], suite: 'cluster', timeout: 120)

# Programs without a sanitizer load such libraries too.
preload_args = get_option('fuzz') ? ['-fno-sanitize=fuzzer-no-link', '-Wno-unused-command-line-argument'] : []
subnet_programs = [conclaved, conclave_cli,
  shared_module('usual_buffers', 'usual_buffers.c', override_options: ['b_sanitize=none'], c_args: preload_args),
  executable('watchers', 'watchers.c', include_directories: inc_wire, dependencies: client_dep)]
hoarder = executable('hoarder', 'hoarder.c', include_directories: inc_wire, dependencies: client_dep)
test('harness_subnet', python_test, args: [meson.project_build_root(), files('test_subnet.py')],
  depends: subnet_programs, suite: ['cluster', 'ci'], timeout: 120, priority: 3)
