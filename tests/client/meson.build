# One table of cases for keys and transactions, through each front end. `old` has nodes of release 0.8.0.
keys_driver = executable('driver', 'driver.c', dependencies: client_dep)
test('keys_table', find_program('table.sh'), args: [meson.project_build_root(), 'new', 'open', '10'],
  env: {'TEST_DURABILITY': 'memory'}, depends: [conclaved, conclave_cli, keys_driver, python_native], suite: ['cluster', 'ci'],
  timeout: 600, priority: 3)
foreach nodes : ['new', 'old']
  foreach kind : ['open', 'secure']
    test('keys_table_' + nodes + '_' + kind, find_program('table.sh'),
      args: [meson.project_build_root(), nodes, kind, '10', '1000', '1572864'],
      env: {'TEST_DURABILITY': 'memory'},
      depends: [conclaved, conclave_cli, keys_driver, python_native],
      suite: [nodes == 'new' ? 'cluster' : 'upgrade', 'release'], timeout: 900, priority: 20,
      is_parallel: nodes == 'new')
  endforeach
endforeach

revoker_holders = [executable('holder', 'holder.c', dependencies: client_dep),
  executable('shared_holder', 'holder.c', link_with: libconclave_shared, include_directories: inc_public, dependencies: threads,
    link_args: '-Wl,--enable-new-dtags')] # some linkers put the build's folder before LD_LIBRARY_PATH
foreach name, classes : {'library': ['Library'], 'clusters': ['Groups', 'Secure'], 'cli': ['CommandLine']}
  test('revoker_' + name, python_test, args: [meson.project_build_root(), files('test_revoker.py'), classes],
    depends: [conclaved, conclave_cli, revoker_holders], suite: ['cluster', 'ci'], timeout: 300)
endforeach
