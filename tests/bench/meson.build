test('bench_load_run', executable('test_load', 'test_load.c', load_core,
  include_directories: [inc_load, inc_wire, include_directories('../../protocol/names')], dependencies: [cmocka, libm]), suite: ['unit', 'ci'])
if 'etcd' in load_drivers
  test('bench_load_etcd', executable('test_load_etcd', 'test_load_etcd.c',
    link_with: load_lib, include_directories: inc_load,
    dependencies: [cmocka, load_deps]), suite: ['unit', 'ci'])
endif
test('bench_load', find_program('load.sh'), args: [conclave_bench, conclave_cli],
  suite: ['unit', 'ci'], timeout: 60)
test('bench_comparison', executable('test_comparison', 'test_comparison.c', link_with: load_lib,
  include_directories: inc_load, dependencies: [cmocka, load_deps]), suite: ['unit', 'ci'])
foreach name, suites : {'program': ['unit', 'ci'], 'peers': ['clients', 'release']}
  test('bench_' + name, python_test, args: [meson.project_build_root(), files(name + '.py')],
    env: gateway ? {} : {'TEST_WITHOUT_GATEWAY': '1'},
    depends: [conclave_bench, load, conclave_cli, conclaved, gateway ? conclave_gateway : []], suite: suites, timeout: 600)
endforeach
test('bench_dpdk', find_program('dpdk.sh'), args: meson.project_build_root(), depends: [load, conclave_cli, conclaved],
  suite: ['cluster', 'release'], timeout: 300)
test('bench_idle', find_program('idle.sh'), args: meson.project_build_root(), depends: [load, conclave_cli, conclaved],
  suite: ['cluster', 'release'], timeout: 600, is_parallel: false)
if not get_option('bench')
  subdir_done()
endif

test('port_veth', find_program('../cluster/port_veth.sh'), args: pingpong,
  suite: ['cluster', 'ci'], timeout: 600, priority: 8)
test('bench_floor_four', find_program('../harness/own_network.sh'), args: [files('floor.sh'), pingpong],
  suite: ['cluster', 'release'], timeout: 60)
test('bench_growth', find_program('../harness/isolate.sh'),
  args: [files('growth.sh'), meson.project_build_root()],
  depends: [growth_client, conclaved, conclave_cli], suite: ['cluster', 'release'], timeout: 600, priority: 10)
test('bench_standby', python_test, args: [meson.project_build_root(), files('standby.py')],
  depends: [standby, conclave_bench, conclave_cli, conclaved], suite: ['unit', 'ci'], timeout: 120)
test('bench_hops', find_program('hops.sh'), args: hops, suite: ['unit', 'release'], timeout: 120)
test('bench_micro', find_program('micro.sh'), args: micro,
  suite: ['unit', 'release'], timeout: 120)
fake_node = executable('fake_node', 'fake_node.c',
  dependencies: [port_udp_dep, wire_dep])
test('bench_floor_pairs', find_program('json.sh'),
  args: [floor_disk, pairs, fake_node], suite: ['unit', 'ci'], timeout: 60)
test('bench_compare', find_program('python3'),
  args: [files('compare.py'), meson.project_source_root() / 'bench/cluster'],
  suite: ['unit', 'ci'])
test('bench_features', find_program('python3'), args: ['-B', files('test_features.py')], suite: ['unit', 'ci'])
test('bench_page', find_program('python3'), args: [files('page.py'), meson.project_source_root()],
  suite: ['manual', 'ci'])
test('bench_options', find_program('python3'), args: [files('options.py'), meson.project_source_root()],
  suite: ['unit', 'ci'])
