# Each check of the project must fail when a fault is planted.
foreach name : ['rules', 'modules', 'scripts', 'instructions', 'mutants', 'languages', 'release', 'selection', 'bindings',
    'tools', 'sanitizers', 'words', 'inputs', 'search']
  test('checks_' + name, python_test, args: [meson.project_build_root(), files('test_' + name + '.py')],
    timeout: 240, priority: 10, suite: ['scripts', name in ['bindings', 'tools', 'sanitizers'] ? 'release' : 'ci'],
    is_parallel: name not in ['rules', 'selection', 'sanitizers'])
endforeach
test('scripts_warnings', files('warnings.sh'), suite: ['scripts', 'ci'], timeout: 60, is_parallel: false)
test('scripts_setup', files('setup.sh'), suite: ['scripts', 'ci'], timeout: 60)
