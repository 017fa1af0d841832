unit_register = executable('unit_register', 'test_day.c', 'test_format.c', 'test_offer.c', 'test_reading.c',
  link_args: '-Wl,--wrap=backlog_call', dependencies: [suite_dep, gateway_redis_dep])
foreach name : ['day', 'format', 'offer', 'reading']
  test('register_' + name, unit_register, args: 'register_' + name, suite: 'unit')
endforeach
