# The clients of etcd, Redis, ZooKeeper and Consul with the gateway. ./install installs those of the suite
# `clients`.
clients_programs = [conclaved, conclave_cli, conclave_gateway]
test('clients_dev', find_program('dev.sh'), args: meson.project_build_root(), depends: clients_programs,
  suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 5)

if 'zookeeper' in load_drivers
  clients_programs += executable('zookeeper_c_client', 'zookeeper/c_client.c', dependencies: zookeeper)
endif

ci_clients = ['clientv3', 'redis_py', 'curator', 'zookeeper_c', 'consul_go'] # scripts/test names their parts of ./install
# For each test: about its seconds, its script, and the script's arguments.
foreach name, how : {'patroni': [300, 'patroni', 'etcd3'], 'differential': [150, 'differential'],
    'kubernetes': [60, 'kubernetes'], 'clientv3': [10, 'clientv3'],
    'python_etcd3': [150, 'python', 'etcd3'], 'etcd3gw': [25, 'python', 'etcd3gw'], 'tooz': [60, 'python', 'tooz'],
    'etcdctl_3.4': [10, 'etcdctl', '3.4'], 'etcdctl_3.5': [10, 'etcdctl', '3.5'],
    'etcdctl_3.6': [10, 'etcdctl', '3.6'], 'etcdctl_3.7': [10, 'etcdctl', '3.7'],
    'redis_cli': [10, 'redis/redis_cli'], 'redis_py': [15, 'redis/python', 'redis-py'],
    'python_redis_lock': [360, 'redis/python', 'python-redis-lock'], 'pottery': [30, 'redis/python', 'pottery'],
    'redlock': [50, 'redis/node', 'redlock'], 'redis_semaphore': [30, 'redis/node', 'redis-semaphore'],
    'redsync': [80, 'redis/redsync'], 'redisson': [60, 'redis/redisson'],
    'patroni_zookeeper': [300, 'patroni', 'zookeeper'], 'kafka': [130, 'zookeeper/kafka'],
    'kazoo': [120, 'zookeeper/python', 'kazoo'], 'tooz_zookeeper': [40, 'zookeeper/python', 'tooz'],
    'zkcli': [30, 'zookeeper/zkcli'], 'zookeeper_c': [10, 'zookeeper/c_client'], 'curator': [40, 'zookeeper/curator'],
    'patroni_consul': [300, 'patroni', 'consul'], 'vault': [100, 'consul/vault'], 'consul_lock': [40, 'consul/lock'],
    'consul_kv': [10, 'consul/kv'], 'consul_kv_secure': [10, 'consul/kv', 'secure'], 'consul_go': [30, 'consul/go'],
    'py_consul': [10, 'consul/python', 'py-consul'], 'python_consul': [5, 'consul/python', 'python-consul'],
    'tooz_consul': [80, 'consul/python', 'tooz-consul']}
  test(name, find_program(how[1] + '.sh'), args: [meson.project_build_root(), how.get(2, [])],
    is_parallel: name not in ['redsync', 'pottery', 'kazoo', 'py_consul', 'curator'], # they allow a request little time, or compile
    depends: clients_programs, suite: ['clients', name in ci_clients ? 'ci' : 'release'], timeout: cluster_timeout,
    priority: how[0])
endforeach

foreach library : ['jetcd', 'grpcio', 'clientv3_3.5.0', 'redisson', 'lettuce', 'redis_py', 'go_redis', 'symfony_lock',
    'symfony_semaphore', 'portalocker', 'rueidislock']
  test('two_gateways_' + library, find_program('two_gateways/run.sh'), args: [meson.project_build_root(), library],
    depends: clients_programs, suite: ['clients', 'release'], timeout: cluster_timeout, priority: 25)
endforeach
