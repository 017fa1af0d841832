# What only this gateway does with Redis' commands. tests/redis_compare compares the rest with Redis.
redis_programs = [conclaved, conclave_cli, conclave_gateway]
redis_environment = {'PYTHONPATH': meson.current_source_dir(), 'PYTHONDONTWRITEBYTECODE': '1',
  'GATEWAY': conclave_gateway.full_path(), 'CONCLAVE': conclave_cli.full_path()}
foreach name : ['keys', 'waiting', 'scripts', 'connections', 'collections', 'listing', 'tracking', 'limits']
  redis_suites = ['cluster', 'mutants'] + (name in ['listing', 'limits'] ? ['full'] : [])
  test('redis_' + name, find_program('../own_network.sh'), args: [serve_python.full_path(), '-m', 'unittest', 'test_' + name],
    env: redis_environment, depends: redis_programs, suite: redis_suites, timeout: 300, priority: 5)
endforeach
foreach name, way : {'passwords': 'password', 'certificates': 'certificate'}
  test('redis_' + name, find_program('roles.sh'), args: [meson.project_build_root(), way], depends: redis_programs,
    suite: way == 'password' ? 'cluster' : ['cluster', 'full'], timeout: cluster_timeout, priority: 5)
endforeach
test('redis_review', executable('test_review', 'test_review.c', dependencies: [cmocka, gateway_redis_dep]), suite: 'unit')
test('redis_faults', find_program('faults.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'full'], timeout: cluster_timeout, priority: 12)
