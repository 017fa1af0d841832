test('store', executable('test_store', 'test_store.c', '../../sim/sim_disk.c', '../../sim/sim_file.c',
    '../../sim/sim_files.c', '../../sim/sim_ledger.c',
    include_directories: include_directories('../../sim'),
    dependencies: [model_dep, node_dep, cmocka]), suite: 'unit', timeout: 60)
# These tests decide when each write finishes.
inc_test_disk = include_directories('../../disk')
foreach name : ['any_damage', 'condition', 'crash', 'damage', 'log_end', 'members', 'parts', 'remnants', 'ring']
  test('store_' + name, executable('test_store_' + name, 'test_store_' + name + '.c',
      include_directories: inc_test_disk, dependencies: [fakes_dep, storage_dep, cmocka, xxhash.partial_dependency(compile_args: true, includes: true)]), suite: 'unit', timeout: 60)
endforeach
# The real disk, where a power failure can lose directory entries.
test('disk_uring', executable('test_disk_uring', 'test_disk_uring.c', '../../disk/durable_names.c',
    include_directories: inc_test_disk, dependencies: [fakes_dep, storage_dep, cmocka]), suite: 'unit', timeout: 60)
test('disk_identity', executable('test_disk_identity', 'test_disk_identity.c',
    link_args: '-Wl,--wrap=disk_tag_add',
    dependencies: [fakes_dep, storage_dep, cmocka]), suite: 'unit', timeout: 60)
test('late_writes', executable('test_late_writes', 'test_late_writes.c',
    dependencies: [fakes_dep, storage_dep, cmocka]), suite: 'unit', timeout: 60)
