# A test that is also in the suite `full` runs only with ./scripts/test --full. Tests with a higher priority start
# first; it is about the number of seconds that a test takes.
cmocka = dependency('cmocka')
if get_option('b_sanitize').startswith('address')
  # With sanitizers, optimizing the unit tests themselves takes longer than running them.
  cmocka = declare_dependency(dependencies: cmocka, compile_args: '-O0')
endif
subdir('model')
subdir('liar')
subdir('unit')
subdir('transcript')
subdir('capacity')
subdir('sim')
subdir('exhaustive')
subdir('porcupine')
subdir('tune')
if gateway
  subdir('serve')
endif
subdir('fuzz')
subdir('cluster')
subdir('users')
if gateway
  subdir('gateway')
  subdir('redis')
  subdir('redis_compare')
  subdir('zookeeper')
  subdir('consul')
endif
subdir('monitor')
subdir('wire')
subdir('formats')
subdir('upgrade')
subdir('keys')
subdir('clients')
subdir('doors')
if gateway
  subdir('service')
  subdir('import')
  subdir('helm')
endif
subdir('manual')
subdir('checks')
subdir('python')
subdir('conformance')
test('pip', find_program('python/pip.sh'), args: meson.project_build_root(), suite: ['install', 'full'],
  timeout: 400, priority: 50)
test('install', find_program('install.sh'), args: meson.project_build_root(), suite: ['install', 'full'],
  timeout: 400, priority: 50)
test('packaging', find_program('packaging.sh'), args: meson.project_build_root(), suite: ['install', 'full'],
  timeout: 200, priority: 5)
test('installable', find_program('installable.sh'), args: meson.project_build_root(), suite: 'unit')
