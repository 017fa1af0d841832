# ZooKeeper's protocol, with a client that shows replies as they are. tests/clients has real ones.
zookeeper_environment = redis_environment + {
  'PYTHONPATH': meson.current_source_dir() + ':' + meson.current_source_dir() / '../gateway'}
foreach name : ['nodes', 'watches', 'access', 'connections', 'operations']
  test('zookeeper_' + name, find_program('../own_network.sh'),
    args: [serve_python.full_path(), '-m', 'unittest', 'test_' + name], env: zookeeper_environment,
    depends: redis_programs, suite: ['cluster', 'mutants'], timeout: 300, priority: 5)
endforeach
foreach class : ['Survival', 'Belief', 'Losses', 'Full', 'Fairness']
  test('zookeeper_' + class.to_lower(), find_program('../own_network.sh'),
    args: [serve_python.full_path(), '-m', 'unittest', 'test_faults.' + class],
    env: zookeeper_environment + {'CONCLAVED': conclaved.full_path()}, depends: redis_programs,
    suite: ['cluster', 'mutants', 'full'], timeout: 300, priority: 30)
endforeach
test('zookeeper_differential', find_program('differential.sh'), args: meson.project_build_root(),
  depends: redis_programs, suite: ['clients', 'installed_clients'], timeout: 2 * cluster_timeout, priority: 200)
test('zookeeper_old_node', find_program('../gateway/old_node.sh'), args: meson.project_build_root(),
  env: zookeeper_environment, depends: redis_programs, suite: ['cluster', 'full'], timeout: 1800, priority: 5)
