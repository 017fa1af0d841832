# conclave import. The tests of the suite `clients` need a real etcd or ZooKeeper.
test('import_parts', executable('test_import', 'test_import.c',
  dependencies: [cmocka, gateway_import_dep, machine_dep]), suite: 'unit')
import_programs = [conclaved, conclave_cli, conclave_gateway, conclave_import,
  executable('fill', 'fill.c', dependencies: [glib, etcd_messages_dep, grpc_dep])]
test('import_keys', find_program('keys.sh'), args: meson.project_build_root(), depends: import_programs,
  suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 2)

# For each test: about its seconds, its script, and the script's arguments.
import_tests = {'mistakes': [5, 'mistakes'], 'meanwhile': [30, 'meanwhile'], 'kubernetes': [40, 'kubernetes'],
  'million': [200, 'million']}
foreach version : ['3.4', '3.5', '3.6', '3.7']
  import_tests += {'keys_' + version: [3, 'keys', version], 'secure_' + version: [3, 'secure', version]}
endforeach
foreach name, how : import_tests
  test('import_' + name, find_program(how[1] + '.sh'), args: [meson.project_build_root(), how.get(2, [])],
    depends: import_programs, suite: ['clients', 'release'], timeout: name == 'million' ? 900 : cluster_timeout,
    priority: how[0], is_parallel: name != 'million')
endforeach

# For each test: its suites, its script, and the script's arguments.
import_zookeeper_tests = {'tree': [['cluster', 'ci'], 'tree'], 'accidents': [['cluster', 'release'], 'accidents'],
  'real': [['clients', 'release'], 'tree', 'real'], 'half_million': [['cluster', 'release'], 'half_million']}
foreach name, how : import_zookeeper_tests
  test('import_zookeeper_' + name, find_program('zookeeper' / how[1] + '.sh'),
    args: [meson.project_build_root(), how.get(2, [])], depends: import_programs, suite: how[0],
    timeout: name == 'half_million' ? 900 : cluster_timeout, priority: 5, is_parallel: name != 'half_million')
endforeach
