# Three whole nodes on three threads, in one process. no_alloc checks with jemalloc that the stages allocate no
# memory. stage_threads finds races between them, in a build with -Db_sanitize=thread.
sanitized = get_option('b_sanitize') != 'none'
test('no_alloc', executable('test_no_alloc', 'test_no_alloc.c', 'loopback.c',
    c_args: sanitized ? ['-DSANITIZED'] : [],
    dependencies: [fakes_dep, node_dep, cmocka, threads] + (sanitized ? [] : [dependency('jemalloc')])),
  suite: 'unit', timeout: 240)
test('stage_threads', executable('test_threads', 'test_threads.c', 'loopback.c',
    dependencies: [fakes_dep, node_dep, cmocka, threads]),
  suite: ['unit', 'threads'], timeout: 120)
test('stage_wal', executable('test_stage_wal', 'test_stage_wal.c',
    include_directories: inc_test_disk, dependencies: [fakes_dep, node_dep, cmocka]), suite: 'unit')
foreach name : ['one_node', 'one_log', 'one_snapshot', 'one_watch', 'one_trace', 'one_roll', 'one_mend']
  test(name, executable('test_' + name, 'test_' + name + '.c', 'one_node.c',
      include_directories: inc_test_disk, dependencies: [fakes_dep, node_dep, cmocka]), suite: 'unit')
endforeach
test('node_open', executable('test_node_open', 'test_node_open.c',
    include_directories: inc_test_disk, dependencies: [fakes_dep, node_dep, cmocka]), suite: 'unit')
test('transfer', executable('test_transfer', 'test_transfer.c',
    include_directories: inc_test_disk, dependencies: [fakes_dep, node_dep, cmocka]), suite: 'unit', timeout: 120)
test('stage_port', executable('test_stage_port', 'test_stage_port.c', dependencies: [fakes_dep, node_dep, cmocka]),
  suite: 'unit')
test('watch_past', executable('test_watch_past', 'test_watch_past.c', dependencies: [fakes_dep, node_dep, cmocka]),
  suite: 'unit')
test('watch_table', executable('test_watch_table', 'test_watch_table.c', dependencies: [fakes_dep, node_dep, cmocka]),
  suite: 'unit')
