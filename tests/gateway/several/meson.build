# Several gateways as one service. The classes Faults and Full wait for leases and pauses to end.
hide = executable('hide', 'hide.c', dependencies: gateway_cluster_dep,
  include_directories: [inc_security, include_directories('../../../client/library', '../../../protocol/names')])
slow_sender = shared_module('slow_sender', 'slow_sender.c', override_options: ['b_sanitize=none'],
  c_args: preload_args)
service_classes = {
  'copies': ['Copies'],
  'members': ['Members', 'Faults', 'Full'],
  'health': ['Gone', 'Faults'],
  'history': ['Replays', 'Transfers', 'Faults'],
  'time': ['Clocks', 'Faults'],
  'contact': ['Faults'],
  'sentinel': ['Questions', 'Faults'],
  'subscribers': ['Counts', 'Faults', 'Full'],
}
foreach name, classes : service_classes
  foreach class : classes
    test('service_@0@_@1@'.format(name, class.to_lower()), python_test,
      args: [meson.project_build_root(), files('test_' + name + '.py'), class],
      depends: redis_programs + [wrong_clock, slow_sender, hide], timeout: 300,
      suite: ['cluster', class == 'Full' or (class == 'Faults' and name in ['health', 'history']) ? 'release' : 'ci'])
  endforeach
endforeach
test('service_groups', find_program('groups.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'release'], timeout: cluster_timeout)
test('service_secure', find_program('secure.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'ci'], timeout: cluster_timeout)
test('service_secure_transfers', find_program('secure_transfers.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'ci'], timeout: cluster_timeout)
test('service_secure_contact', find_program('secure_contact.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'release'], timeout: cluster_timeout)
test('service_lease_owners', find_program('lease_owners.sh'), args: meson.project_build_root(), depends: redis_programs,
  suite: ['cluster', 'release'], timeout: cluster_timeout)
test('service_internal_keys', find_program('internal_keys.sh'), args: meson.project_build_root(),
  depends: redis_programs + [hide], suite: ['cluster', 'ci'], timeout: cluster_timeout)
test('service_releases', find_program('../../harness/own_network.sh'), args: [files('releases.sh'), meson.project_build_root()],
  depends: redis_programs, suite: ['upgrade', 'release'], timeout: 900, is_parallel: false)
# They are here because they need hide.
foreach name, tier : {'sequences': 'ci', 'costs': 'release'}
  test('zookeeper_' + name, python_test, args: [meson.project_build_root(), files('../zookeeper/test_' + name + '.py')],
    depends: redis_programs + [hide],
    suite: ['cluster', tier], timeout: 300)
endforeach
# It is here because it needs gateways and wrong_clock.
test('monitor_incidents', find_program('../../monitor/incidents.sh'), args: meson.project_build_root(),
  depends: redis_programs + [wrong_clock], suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 70)
