test('store', executable('test_store', 'test_store.c', '../../sim/sim_disk.c', '../../sim/sim_file.c',
    '../../sim/sim_files.c', '../../sim/sim_ledger.c',
    include_directories: include_directories('../../sim'),
    dependencies: [model_dep, node_dep, cmocka]), suite: 'unit', timeout: 60)

inc_test_disk = include_directories('../../disk')
names = ['store_any_damage', 'store_condition', 'store_crash', 'store_damage', 'store_log_end', 'store_members',
  'store_parts', 'store_remnants', 'store_reset', 'store_ring', 'store_stopped', 'store_invariants',
  'disk_uring', 'disk_identity', 'late_writes']
sources = ['../../disk/durable_names.c']
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_storage', sources, include_directories: inc_test_disk,
  link_args: '-Wl,--wrap=disk_tag_add',
  dependencies: [suite_dep, fakes_dep, storage_dep, xxhash.partial_dependency(compile_args: true, includes: true)])
foreach name : names
  test(name, program, args: name, suite: 'unit', timeout: 120)
endforeach

wraps = []
foreach name : ['io_uring_peek_batch_cqe', 'io_uring_submit', 'io_uring_register', 'pwritev64v2', 'preadv64', 'fdatasync',
  'io_uring_get_events', '__io_uring_get_cqe']
  wraps += '-Wl,--wrap=' + name
endforeach
test('disk_kernel', executable('test_disk_kernel', 'test_disk_kernel.c', '../../disk/durable_names.c',
    include_directories: inc_test_disk, link_args: wraps, dependencies: [cmocka, storage_dep]),
  suite: 'unit', timeout: 120)
