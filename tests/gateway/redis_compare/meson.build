# Comparisons with a real Redis.
test('redis_two_holders', find_program('two_holders.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['clients', 'release'], timeout: cluster_timeout, priority: 150)
test('redis_differential', find_program('differential.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['clients', 'release'], timeout: 2 * cluster_timeout, priority: 150)
test('redis_differential_short', find_program('differential.sh'), args: [meson.project_build_root(), '--commands', '3000'],
  depends: redis_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 5)
