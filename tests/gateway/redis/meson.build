# What only this gateway does with Redis' commands. tests/gateway/redis_compare compares the rest with Redis.
redis_programs = [conclaved, conclave_cli, conclave_gateway]
foreach name : ['keys', 'waiting', 'scripts', 'connections', 'collections', 'listing', 'tracking', 'limits']
  test('redis_' + name, python_test, args: [meson.project_build_root(), files('test_' + name + '.py')],
    depends: redis_programs, suite: ['cluster', name == 'keys' ? [] : 'ci'], timeout: 300, priority: 5)
endforeach
foreach name, way : {'passwords': 'password', 'certificates': 'certificate'}
  test('redis_' + name, find_program('roles.sh'), args: [meson.project_build_root(), way], depends: redis_programs,
    suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 5)
endforeach
test('redis_review', executable('test_review', 'test_review.c', dependencies: [cmocka, gateway_redis_dep]), suite: 'unit')
test('redis_faults', find_program('faults.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 12)
