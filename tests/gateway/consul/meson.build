# Consul's API, with a client that shows replies as they are. tests/gateway/clients has real ones.
foreach name : ['keys', 'sessions', 'queries', 'requests', 'operations', 'host_check']
  test('consul_' + name, python_test, args: [meson.project_build_root(), files('test_' + name + '.py')],
    depends: redis_programs, suite: ['cluster', name == 'keys' ? [] : 'ci'], timeout: 300, priority: 5)
endforeach
foreach name : ['crowd', 'large_tree']
  test('consul_' + name, python_test, args: [meson.project_build_root(), files('test_' + name + '.py')],
    depends: redis_programs, suite: ['cluster', 'release'], timeout: 600, priority: 20)
endforeach
test('consul_differential', find_program('differential.sh'), args: meson.project_build_root(),
  depends: redis_programs, suite: ['clients', 'release'], timeout: 2 * cluster_timeout, priority: 200)
foreach class : ['Survival', 'Kept', 'Belief', 'Losses', 'Full']
  test('consul_' + class.to_lower(), python_test, args: [meson.project_build_root(), files('test_faults.py'), class],
    depends: redis_programs, suite: ['cluster', class == 'Full' ? 'release' : 'ci'], timeout: 300, priority: 30)
endforeach
