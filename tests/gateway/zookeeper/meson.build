# ZooKeeper's protocol, with a client that shows replies as they are. tests/gateway/clients has real ones.
foreach name : ['nodes', 'watches', 'access', 'connections', 'operations']
  test('zookeeper_' + name, python_test, args: [meson.project_build_root(), files('test_' + name + '.py')],
    depends: redis_programs, suite: ['cluster', name == 'nodes' ? [] : 'ci'], timeout: 300, priority: 5)
endforeach
foreach class : ['Survival', 'Belief', 'Losses', 'Full', 'Herd', 'Fairness']
  test('zookeeper_' + class.to_lower(), python_test, args: [meson.project_build_root(), files('test_faults.py'), class],
    depends: redis_programs, suite: ['cluster', class in ['Herd', 'Fairness'] ? 'release' : 'ci'], timeout: 300, priority: 30)
endforeach
test('zookeeper_differential', find_program('differential.sh'), args: meson.project_build_root(),
  depends: redis_programs, suite: ['clients', 'release'], timeout: 2 * cluster_timeout, priority: 200)
