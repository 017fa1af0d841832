# The gateway's server with a service of its own, and the program with a cluster.
probe_code = custom_target(input: 'probe.proto', output: ['probe.pb-c.c', 'probe.pb-c.h'],
  command: [protoc_c, '--proto_path=' + meson.current_source_dir(), '--c_out=@OUTDIR@', 'probe.proto'])
probe_dep = declare_dependency(sources: probe_code[1], include_directories: include_directories('.'),
  dependencies: gateway_serve_dep,
  link_with: static_library('probe', 'probe.c', probe_code, dependencies: gateway_serve_dep,
    c_args: '-Wno-cast-qual')) # for the generated code
probe_server = executable('probe_server', 'probe_server.c', dependencies: [probe_dep, jemalloc_dep])
test('serve_postponed', executable('test_postponed', 'test_postponed.c', dependencies: [cmocka, gateway_serve_dep],
  link_args: '-Wl,--wrap=budget_has_room'), suite: 'unit')

foreach name : ['grpc', 'json', 'large', 'limits', 'tls']
  test('serve_' + name, python_test, args: [meson.project_build_root(), files('test_' + name + '.py')],
    depends: probe_server, suite: ['unit', 'ci'], timeout: 180)
endforeach
test('serve_program', python_test, args: [meson.project_build_root(), files('test_program.py')],
  depends: [conclave_gateway, conclave_cli], suite: ['unit', 'ci'], timeout: 180)
foreach name, suite : {'Starting': 'unit', 'Loading': 'cluster'}
  test('serve_' + name.to_lower(), python_test, args: [meson.project_build_root(), files('test_status.py'), name],
    depends: [conclave_gateway, conclave_cli], suite: [suite, 'ci'], timeout: 300, priority: 5)
endforeach
foreach name, tier : {'Dev': 'ci', 'Gateway': 'ci', 'Burst': 'release', 'Outage': 'release', 'Crowd': 'release'}
  test('serve_' + name.to_lower(), python_test, args: [meson.project_build_root(), files('test_running.py'), name],
    depends: [conclave_gateway, conclave_cli], suite: ['cluster', tier], timeout: 300, priority: 5)
endforeach
test('serve_newer_openssl', find_program('newer_openssl.sh'), args: meson.project_build_root(),
  depends: [conclaved, conclave_cli], suite: ['cluster', 'release'], timeout: 1800, priority: 60, is_parallel: false)
