# The top meson.build enters this folder last, when it knows what is installable.
test('install', find_program('install.sh'), args: meson.project_build_root(), suite: ['install', 'ci'],
  depends: installable, is_parallel: false, timeout: 400, priority: 50)
test('packaging', find_program('packaging.sh'), args: meson.project_build_root(), suite: ['install', 'ci'],
  depends: installable, is_parallel: false, timeout: 200, priority: 5)
test('installable', find_program('installable.sh'), args: meson.project_build_root(), suite: ['install', 'ci'])
if gateway
  subdir('helm')
endif
