# The Helm chart. ./scripts/test --step clients-helm installs Kubernetes and Helm for these tests.
test('helm_objects', find_program('objects.sh'), args: meson.project_build_root(), depends: clients_programs,
  suite: ['clients', 'release'], timeout: cluster_timeout, priority: 30)
foreach story, seconds : {'restarts': 150, 'stops': 170, 'settings': 170, 'members': 250, 'keys': 130, 'other_modes': 70,
  'release': 200}
  test('helm_' + story, find_program('pods.sh'), args: [meson.project_build_root(), story], depends: clients_programs,
    suite: ['clients', 'release'], timeout: 2 * cluster_timeout, priority: seconds)
endforeach
test('helm_refused', find_program('refused.sh'), suite: 'unit') # needs no Kubernetes
