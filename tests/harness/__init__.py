"""Starts nodes and gateways for the tests, waits for conditions, reads metrics, and injects faults.

A new test with real processes is a file test_NAME.py. Begin with a class of cases.py:

    from harness.cases import ClusterTest
    from harness.waiting import eventually

    class Outage(ClusterTest):
        size = 3

        def test_a_key_outlasts_the_leader(self):
            gateway = self.start_gateway("redis")
            self.assertEqual(gateway.connect()("SET", "key", 1), "OK")
            self.cluster.kill(self.cluster.leader())
            eventually(lambda: gateway.connect()("GET", "key") == "1", "the next leader")

Run it with `tests/harness/run.sh BUILD FILE [CLASS...]`. In meson.build, that program is `python_test`:

    test('outage', python_test, args: [meson.project_build_root(), files('test_outage.py')],
      depends: [conclaved, conclave_cli, conclave_gateway], suite: ['cluster', 'ci'], timeout: 300)

    cases       base classes of tests, which start and end the processes
    cluster     nodes, `conclave dev`, and the command line
    gateway     conclave-gateway, with any protocols
    clients/    a client for each protocol, which shows replies as they are
    browser     a headless Chromium
    waiting     eventually()
    faults      pauses, cuts in the network, delayed datagrams, wrong clocks
    subnet      hosts that vanish, thousands of addresses, slow links, the usual socket buffers
    watchers    a client on each of those addresses
    metrics     pages of metrics
    processes   any program in the background
    programs    where the built programs are
    settings    configuration files
    network     ports and namespaces
    runner      runs the tests of a file, and chooses the exit status

Nothing passes by seeing nothing. A test fails if a wait ends in vain, a metric is missing, or a process ends by itself.
"""
