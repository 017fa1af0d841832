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

names = ['transfer', 'stage_wal', 'stage_port', 'node_open', 'one_node', 'one_log', 'one_snapshot', 'one_watch',
  'one_trace', 'one_hello', 'one_repair', 'watch_past', 'watch_table', 'recovery', 'node_readmission',
  'node_space', 'one_feed', 'feed_table', 'one_hold', 'one_commit', 'one_notice', 'one_pack', 'node_later_backup', 'one_round',
  'write_budget', 'preference', 'release_probe', 'one_heavy']
sources = ['one_node.c']
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_node', sources,
  dependencies: [suite_dep, fakes_dep, node_dep, recovery_dep])
foreach name : names
  test(name, program, args: name, suite: ['unit', name == 'transfer' ? 'ci' : []], timeout: 120,
    priority: name == 'transfer' ? 15 : 0)
endforeach
test('node_pages', executable('test_node_pages', 'test_node_pages.c',
    link_args: ['-Wl,--wrap=sysconf', '-Wl,--wrap=madvise'], dependencies: [node_dep, cmocka]), suite: 'unit')
