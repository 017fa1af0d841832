# The end users of gateways in a secure cluster, with etcdctl and curl.
test('gateway_users', executable('test_users', 'test_users.c', dependencies: [cmocka, gateway_etcd_dep]), suite: 'unit')
test('serve_backlog', executable('test_backlog', 'test_backlog.c', dependencies: [cmocka, gateway_cluster_dep]), suite: 'unit')
put_for = executable('put_for', 'put_for.c', dependencies: gateway_cluster_dep,
  include_directories: [inc_security, include_directories('../../../client/library', '../../../protocol/names')])

# For each test: about its seconds, whether CI runs it, its script, and the script's arguments.
foreach name, how : {'certificates': [8, false, 'roles', 'certificate'], 'passwords': [8, false, 'roles', 'password'],
    'logins': [20, true, 'logins'], 'auth': [6, false, 'auth', '1'], 'auth_groups': [6, true, 'auth', '2'],
    'tickets': [12, false, 'tickets'], 'health': [10, false, 'health'], 'burst': [5, false, 'burst']}
  test('users_' + name, find_program(how[2] + '.sh'), args: [meson.project_build_root(), how.get(3, [])],
    depends: [conclaved, conclave_cli, conclave_gateway, put_for], suite: ['cluster', how[1] ? 'ci' : 'release'],
    timeout: cluster_timeout, priority: how[0])
endforeach

# The table of the promises on security. docs/internals/guarantees.md says how to add a row or a column.
foreach name, options : {'quick': ['--quick', '--frontends', '^[a-z]*$'], 'permissions': ['--rows', '^permissions:'],
    'quotas': ['--rows', '^quotas:'], 'revocation': ['--rows', '^revocation:'], 'audit': ['--rows', '^audit:'],
    'sharing': ['--rows', '^sharing:'], 'subtrees': ['--rows', '^subtrees:'], 'entries': ['--rows', '^entries:'],
    'byzantine': ['--bft', '--frontends', '^(etcd|redis)$', '--rows', 'expir|idle_watch|revoked_gateway|denied_read|reporting']}
  test('promises_' + name, python_test, args: [meson.project_build_root(), files('promises/run.py'), options],
    depends: [conclaved, conclave_cli, conclave_gateway], timeout: 600, priority: 10,
    suite: ['cluster', name in ['quick', 'revocation'] ? 'ci' : 'release'])
endforeach
test('promises_neighbours', python_test, args: [meson.project_build_root(), files('promises/neighbours.py')],
  depends: [conclaved, conclave_cli, conclave_gateway], timeout: 900, suite: ['cluster', 'release'], is_parallel: false)
