# The product with the newest releases of its libraries, which scripts/newest-library unpacks.
foreach name, seconds : {'dpdk': 15, 'openssl': 8}
  test('newest_headers_' + name, find_program('headers.py'), args: [meson.project_build_root(), name],
    suite: ['scripts', 'ci'], timeout: 600, priority: seconds)
endforeach
test('newest_dpdk_cluster', find_program('dpdk_cluster.sh'), args: meson.project_build_root(), depends: subnet_programs,
  suite: ['cluster', 'release'], timeout: 1800, priority: 120, is_parallel: false)
