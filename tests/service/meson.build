# Several gateways as one service. The classes Faults and Full wait for leases and pauses to end.
hide = executable('hide', 'hide.c', dependencies: gateway_cluster_dep,
  include_directories: [inc_security, include_directories('../../client/library', '../../protocol/names')])
slow_sender = shared_module('slow_sender', 'slow_sender.c', override_options: ['b_sanitize=none'],
  c_args: preload_args)
service_environment = redis_environment + {'CONCLAVED': conclaved.full_path(), 'WRONG_CLOCK': wrong_clock.full_path(),
  'SLOW_SENDER': slow_sender.full_path(),
  'HIDE': hide.full_path(), 'PYTHONPATH': meson.current_source_dir() + ':' + redis_environment['PYTHONPATH']}
service_classes = {
  'members': ['Members', 'Faults', 'Full'],
  'health': ['Gone', 'Faults'],
  'history': ['Loans', 'Faults'],
  'time': ['Clocks', 'Faults'],
  'contact': ['Faults'],
  'sentinel': ['Questions', 'Faults'],
  'subscribers': ['Counts', 'Faults', 'Full'],
}
foreach name, classes : service_classes
  foreach class : classes
    test('service_@0@_@1@'.format(name, class.to_lower()), find_program('../own_network.sh'),
      args: [serve_python.full_path(), '-m', 'unittest', 'test_@0@.@1@'.format(name, class)],
      env: service_environment, depends: redis_programs + [wrong_clock, slow_sender, hide], timeout: 300,
      suite: ['cluster', 'mutants'] + (class in ['Faults', 'Full'] ? ['full'] : []))
  endforeach
endforeach
test('service_groups', find_program('groups.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'full'], timeout: cluster_timeout)
test('service_secure', find_program('secure.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'mutants'], timeout: cluster_timeout)
test('service_secure_loans', find_program('secure_loans.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'mutants'], timeout: cluster_timeout)
test('service_secure_contact', find_program('secure_contact.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'full', 'mutants'], timeout: cluster_timeout)
test('service_lease_owners', find_program('lease_owners.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'full', 'mutants'], timeout: cluster_timeout)
test('service_internal_keys', find_program('internal_keys.sh'), args: meson.project_build_root(),
  depends: redis_programs + [hide], suite: ['cluster', 'mutants'], timeout: cluster_timeout)
test('service_releases', find_program('../own_network.sh'), args: [files('releases.sh'), meson.project_build_root()],
  env: service_environment, depends: redis_programs, suite: ['upgrade', 'full'], timeout: 900)
# They are here because they need hide.
foreach name, more : {'sequences': [], 'costs': ['full']}
  test('zookeeper_' + name, find_program('../own_network.sh'),
    args: [serve_python.full_path(), '-m', 'unittest', 'test_' + name],
    env: zookeeper_environment + {'HIDE': hide.full_path()}, depends: redis_programs + [hide],
    suite: ['cluster', 'mutants'] + more, timeout: 300)
endforeach
# It is here because it needs gateways and wrong_clock.
test('monitor_incidents', find_program('../monitor/incidents.sh'), args: meson.project_build_root(),
  depends: redis_programs + [wrong_clock], suite: ['cluster', 'full'], timeout: cluster_timeout, priority: 70)
