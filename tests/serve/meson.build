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

serve_python = find_program('python3', native: true)
serve_environment = {'PYTHONPATH': meson.current_source_dir(), 'PYTHONDONTWRITEBYTECODE': '1',
  'PROBE_SERVER': probe_server.full_path(), 'GATEWAY': conclave_gateway.full_path(), 'CONCLAVE': conclave_cli.full_path()}
foreach name : ['grpc', 'json', 'large', 'limits', 'tls']
  test('serve_' + name, serve_python, args: ['-m', 'unittest', 'test_' + name], env: serve_environment,
    depends: probe_server, suite: 'unit', timeout: 180)
endforeach
test('serve_program', serve_python, args: ['-m', 'unittest', 'test_program'], env: serve_environment,
  depends: [conclave_gateway, conclave_cli], suite: 'unit', timeout: 180)
foreach name, suite : {'Starting': 'unit', 'Loading': 'cluster'}
  test('serve_' + name.to_lower(), find_program('../own_network.sh'),
    args: [serve_python.full_path(), '-m', 'unittest', 'test_status.' + name], env: serve_environment,
    depends: [conclave_gateway, conclave_cli], suite: suite, timeout: 300, priority: 5)
endforeach
foreach name, suites : {'Dev': ['cluster'], 'Gateway': ['cluster'], 'Burst': ['cluster', 'full'], 'Outage': ['cluster', 'full'],
    'Crowd': ['cluster', 'full']}
  test('serve_' + name.to_lower(), find_program('../own_network.sh'),
    args: [serve_python.full_path(), '-m', 'unittest', 'test_running.' + name], env: serve_environment,
    depends: [conclave_gateway, conclave_cli], suite: suites, timeout: 300, priority: 5)
endforeach
test('serve_newer_openssl', find_program('newer_openssl.sh'), suite: ['cluster', 'full'], timeout: 1800, priority: 60)
