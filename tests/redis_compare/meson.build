# Comparisons with a real Redis. Those of the suite installed_clients run only with ./scripts/test --clients.
test('redis_two_holders', find_program('two_holders.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['clients', 'installed_clients'], timeout: cluster_timeout, priority: 150)
test('redis_differential', find_program('differential.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['clients', 'installed_clients'], timeout: 2 * cluster_timeout, priority: 150)
test('redis_differential_short', find_program('differential.sh'), args: [meson.project_build_root(), '--commands', '3000'],
  depends: redis_programs, suite: 'cluster', timeout: cluster_timeout, priority: 5)
