# Short programs, one for each recipe. The tests run them as docs/guides/recipes.md and docs/guides/recipes-data.md show.
examples = []
foreach name : ['barrier', 'cache', 'config', 'counter', 'first_lock', 'latch', 'leader', 'members',
    'paused_holder', 'partitions', 'rate', 'readers', 'semaphore']
  examples += executable(name, name + '.c', dependencies: client_dep)
endforeach
example_path = environment()
example_path.prepend('PATH', meson.current_build_dir())
example_path.prepend('PATH', meson.current_source_dir())
foreach name, file : {'recipes': '../docs/guides/recipes.md', 'recipes_data': '../docs/guides/recipes-data.md',
    'lost': 'lost.txt', 'from_etcd': '../tests/transcript/from_etcd.txt'}
  test('examples_' + name, transcript_runner, args: [conclave_cli, files(file)], env: example_path,
    depends: examples, suite: 'transcript', timeout: 180, priority: 5)
endforeach
if not get_option('b_lto')
  test('bft_liar', find_program('../tests/cluster/bft_liar.sh'), args: meson.project_build_root(),
    depends: [conclaved, conclave_cli, lying_conclaved, examples], suite: 'cluster', timeout: cluster_timeout, priority: 20)
endif
# It uses the shared libraries, as an installed program does.
dpdk_queue = executable('dpdk_queue', 'dpdk_queue.c', include_directories: inc_public,
  link_with: [libconclave_dpdk, libconclave_shared], dependencies: dpdk_dep)
test('dpdk_client', find_program('../tests/cluster/dpdk_client.sh'), args: meson.project_build_root(),
  depends: [conclaved, conclave_cli, dpdk_queue], suite: 'cluster', timeout: 600, priority: 6)
