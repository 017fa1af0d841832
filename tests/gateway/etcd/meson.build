# Gateways in front of real nodes, where they meet the other features. The numbers are about the seconds that each takes.
tiers = {'pair': [], 'large_values': 'release', 'large_reads': 'release', 'busy_key': 'release'}
foreach name, seconds : {'pair': 6, 'queues': 4, 'restore': 8, 'groups': 3, 'full': 4, 'stale': 4,
    'large_values': 12, 'outage': 14, 'large_ranges': 20, 'large_reads': 30, 'busy_key': 11}
  test('gateway_' + name, find_program(name + '.sh'), args: meson.project_build_root(),
    depends: [conclaved, conclave_cli, conclave_gateway],
    suite: ['cluster', tiers.get(name, 'ci')],
    timeout: cluster_timeout, priority: seconds)
endforeach
test('bft_dev', find_program('../../cluster/bft_dev.sh'), args: meson.project_build_root(), depends: [conclave_cli, conclave_gateway],
  suite: ['cluster', 'ci'], timeout: cluster_timeout)
