# Each file has a cluster of its own, so they run side by side. Those with higher numbers take longer.
python_run = find_program('run.sh')
python_needs = [conclave_cli, conclaved, python_native]
foreach name, seconds : {'cache': 5, 'commits': 5, 'kept': 10, 'manual': 15, 'native': 1, 'operations': 20,
    'package': 20, 'signals': 20, 'surroundings': 30, 'uses': 5}
  test('python_' + name, python_run, args: [meson.project_build_root(), 'test_' + name], depends: python_needs,
    suite: name in ['signals', 'surroundings', 'kept'] ? ['python', 'full'] : 'python', timeout: 150, priority: seconds)
endforeach
# The tests of release 0.6.0, unchanged, with the present package.
test('python_of_0_6_0', python_run, args: [meson.project_build_root(), '--from', '1d3f1e13'], depends: python_needs,
  suite: ['python', 'full'], timeout: 600, priority: 100)
