# The machine's tests are written from its contract only. The random test uses the reference model.
names = ['session', 'lease', 'lease_room', 'expiry', 'lock', 'share', 'election', 'taken', 'queue', 'key',
  'decide', 'txn', 'snapshot', 'restore', 'history', 'parts', 'growth', 'entry', 'level', 'rebuild',
  'together', 'note', 'access', 'revocation', 'validate', 'random', 'wheel', 'tree', 'journal', 'index', 'quota', 'waits',
  'backup_permission', 'commit', 'commit_access', 'upload', 'branch', 'retired', 'fence', 'mask',
  'long_commit', 'pausable', 'foreign', 'pack', 'invariants', 'cache', 'slices', 'listing', 'lists']
sources = ['harness.c', 'streams.c', 'steps.c', 'steps_random.c', 'run_check.c', '../../fuzz/fuzz_packs.c']
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_machine', sources,
  dependencies: [suite_dep, machine_dep, model_dep])
foreach name : names
  test('machine_' + name, program, args: 'machine_' + name, suite: ['unit', name == 'random' ? 'ci' : []], timeout: 120,
    priority: name in ['random', 'restore'] ? 10 : 0)
endforeach
