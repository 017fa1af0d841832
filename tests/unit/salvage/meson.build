test('salvage', executable('test_salvage', 'test_salvage.c', '../node/one_node.c',
    include_directories: [inc_test_disk, include_directories('../node')], dependencies: [fakes_dep, node_dep, salvage_dep, cmocka]), suite: 'unit', timeout: 60)
