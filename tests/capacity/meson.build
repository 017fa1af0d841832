# A million leases and locks. Not with sanitizers, because their own memory would be counted.
if get_option('b_sanitize') == 'none'
  test('machine_memory',
    executable('test_machine_memory', 'test_machine_memory.c', dependencies: [machine_dep, cmocka]),
    suite: ['capacity', 'release'], timeout: 300)
  test('million', # it limits the CPU time of single rounds, so it has the machine for itself
    executable('test_million', 'test_million.c', 'crowd.c',
      dependencies: [fakes_dep, node_dep, cmocka]),
    suite: ['capacity', 'release'], timeout: 600, priority: 30, is_parallel: false)
  test('growth_counts', files('growth.py'),
    args: executable('growth', 'growth.c', '../../bench/micro/burst.c',
      include_directories: include_directories('../../bench/micro'), dependencies: machine_dep),
    suite: ['capacity', 'release'], timeout: 600, priority: 30)
endif
