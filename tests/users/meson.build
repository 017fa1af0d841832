# The end users of gateways in a secure cluster, with etcdctl and curl.
if not gateway
  subdir_done()
endif
test('gateway_users', executable('test_users', 'test_users.c', dependencies: [cmocka, gateway_etcd_dep]), suite: 'unit')
test('serve_backlog', executable('test_backlog', 'test_backlog.c', dependencies: [cmocka, gateway_cluster_dep]), suite: 'unit')
put_for = executable('put_for', 'put_for.c', dependencies: gateway_cluster_dep,
  include_directories: [inc_security, include_directories('../../client/library', '../../protocol/names')])

# For each test: about its seconds, whether it runs by default, its script, and the script's arguments.
foreach name, how : {'certificates': [8, true, 'roles', 'certificate'], 'passwords': [8, false, 'roles', 'password'],
    'logins': [20, false, 'logins'], 'auth': [6, false, 'auth', '1'], 'auth_groups': [6, true, 'auth', '2'],
    'tickets': [12, false, 'tickets'], 'health': [10, false, 'health'], 'burst': [5, false, 'burst']}
  test('users_' + name, find_program(how[2] + '.sh'), args: [meson.project_build_root(), how.get(3, [])],
    depends: [conclaved, conclave_cli, conclave_gateway, put_for], suite: how[1] ? 'cluster' : ['cluster', 'full'],
    timeout: cluster_timeout, priority: how[0])
endforeach
