# The machine's tests are written from its contract only. The random test uses the reference model.
machine_harness = static_library('machine_harness', 'harness.c', 'streams.c',
  dependencies: [machine_dep, cmocka])
foreach name, more : {
  'session': [], 'lease': [], 'lease_room': [], 'expiry': [], 'lock': [], 'share': [], 'election': [], 'taken': [],
  'queue': [], 'key': [], 'decide': [], 'txn': [], 'snapshot': [], 'restore': [], 'history': [],
  'parts': [], 'growth': [], 'entry': [], 'level': [], 'rebuild': [], 'together': [], 'note': [], 'access': [], 'validate': [], 'random': model_dep,
}
  test('machine_' + name,
    executable('test_machine_' + name, 'test_' + name + '.c',
      link_with: machine_harness, dependencies: [machine_dep, cmocka, more]),
    suite: 'unit', timeout: 120)
endforeach
foreach name : ['wheel', 'tree', 'journal', 'index']
  test('machine_' + name,
    executable('test_machine_' + name, 'test_' + name + '.c', dependencies: [machine_dep, cmocka]),
    suite: 'unit')
endforeach
