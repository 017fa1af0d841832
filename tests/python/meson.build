# Each file has a cluster of its own, so they run side by side. Those with higher numbers take longer.
python_run = find_program('run.sh')
python_needs = [conclave_cli, conclaved, python_native]
foreach name, seconds : {'cache': 5, 'cancel': 5, 'commits': 5, 'holds': 5, 'idioms': 5, 'kept': 10, 'losses': 10,
    'manual': 15, 'native': 1, 'operations': 20, 'package': 20, 'pool': 5, 'signals': 20,
    'surroundings': 30, 'waiters': 20}
  test('python_' + name, python_run, args: [meson.project_build_root(), files('test_' + name + '.py')],
    depends: python_needs,
    suite: ['python', {'operations': [], 'surroundings': 'release'}.get(name, 'ci')],
    timeout: 150, priority: seconds)
endforeach
foreach name, class : {'open': 'Open', 'secure': 'SecureWithGroups', 'bft': 'Byzantine'}
  test('python_promises_' + name, python_run, args: [meson.project_build_root(), files('test_promises.py'), class],
    depends: python_needs, suite: ['python', 'ci'], timeout: 300, priority: 25)
endforeach
test('python_heavy_leases', python_run, args: [meson.project_build_root(), files('test_heavy_leases.py')],
  depends: [python_needs, hoarder], suite: ['python', 'release'], is_parallel: false, env: unfilled, timeout: 600)
test('python_promises_old_nodes', find_program('old_nodes.sh'), args: meson.project_build_root(), depends: python_needs,
  suite: ['python', 'ci'], is_parallel: false, timeout: 900, priority: 10)
# The tests of the last release, unchanged, with the present package.
test('python_released', python_run, args: [meson.project_build_root(), '--from', last_release], depends: python_needs,
  suite: ['python', 'release'], timeout: 600, priority: 100)
test('pip', find_program('pip.sh'), args: meson.project_build_root(), depends: [conclave_cli, conclaved], suite: ['install', 'ci'],
  is_parallel: false, timeout: 400, priority: 50)
