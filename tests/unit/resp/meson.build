unit_resp = executable('unit_resp', 'test_resp.c', dependencies: [suite_dep, gateway_redis_dep])
test('redis_resp', unit_resp, args: 'redis_resp', suite: 'unit')
