"""All gateways have one time of day."""
import os
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

from harness import Error, ServiceTest, eventually, time_of

HOUR = 3600
WRITE_WITH_TIME = ("EVAL", "redis.call('set', 'key', 1) return redis.call('time')", 0)


class Clocks(ServiceTest):
    def test_a_wrong_clock_changes_nothing_until_an_operator_says_so(self):
        right, ahead = self.gateway(1), self.gateway(2, ahead_s=HOUR)
        clients = [right.connect(), ahead.connect()]
        times = [time_of(clients[number % 2]) for number in range(50)]
        times += [float(clients[1]("EVAL", "local t = redis.call('time') return t[1] + 1", 0)), time.time() + 60]
        self.assertEqual(times, sorted(times))
        end = int(times[0]) + 600
        self.assertEqual([client("SET", "lock", 1, "NX", "EXAT", end) for client in clients[::-1]], ["OK", None])
        self.assertAlmostEqual(clients[1]("EXPIRETIME", "lock"), end, delta=60)
        self.assertRegex(ahead.log(), r"clock is 3[56]\d\d.\d s ahead")

        ahead.process.send_signal(signal.SIGUSR2)
        eventually(lambda: time_of(clients[0]) > time.time() + HOUR / 2)
        right.process.send_signal(signal.SIGUSR2)
        eventually(lambda: time_of(clients[1]) < time.time() + HOUR / 2)

    def test_a_script_reads_the_time_behind_a_barrier_even_at_a_lone_gateway(self):
        gateway = self.gateway(1)
        client, before = gateway.connect(), gateway.metric("barriers_total")
        for _ in range(100):
            client(*WRITE_WITH_TIME)
        self.assertGreaterEqual(gateway.metric("barriers_total"), before + 100)

    def test_the_time_outlives_all_gateways(self):
        self.gateway(1).stop()
        self.assertAlmostEqual(time_of(self.gateway(2, ahead_s=HOUR).connect()), time.time(), delta=HOUR / 2)


class Faults(ServiceTest):
    """The machines have wrong clocks, so only the gateways can know how long the cluster was down."""

    durability = "disk"

    def assert_goes_on(self, disturb):
        self.gateway(1).stop()
        running = self.gateway(2, ahead_s=-HOUR)
        before = time_of(running.connect())
        began = time.monotonic()
        disturb()
        passed = time.monotonic() - began
        self.start_node()
        eventually(lambda: not isinstance(running.connect()("TIME"), Error) and running.metric("clock_steps_total"))
        for gateway in running, self.gateway(3, ahead_s=HOUR):
            self.assertTrue(before + 0.99 * passed < time_of(gateway.connect()) < before + HOUR / 2)

    def test_an_outage_counts(self):
        def outage():
            self.kill_node()
            time.sleep(2)

        self.assert_goes_on(outage)

    def test_a_restore_does_not_set_it_back(self):
        def restore():
            self.native("snapshot", "save", f"{self.folder}/backup")
            time.sleep(2)
            self.kill_node()
            shutil.rmtree(f"{self.folder}/data")
            self.native("snapshot", "restore", f"{self.folder}/backup", "--config", f"{self.folder}/node.ini")

        self.assert_goes_on(restore)

    def test_a_new_gateway_counts_an_outage_that_nobody_has_seen(self):
        self.gateway(1).stop()
        self.kill_node()
        self.start_node()
        self.assertGreater(time_of(self.gateway(2, ahead_s=HOUR).connect()), time.time() + HOUR / 2)

    def gateway_after_outage(self):
        """It is slow until self.slowness is deleted."""
        self.slowness = Path(self.folder, "slow")
        with patch.dict(os.environ, LD_PRELOAD=os.environ["SLOW_SENDER"], SLOW_WHILE=str(self.slowness)):
            gateway = self.gateway(1)
        self.kill_node()
        time.sleep(2)
        self.slowness.touch()
        self.addCleanup(self.slowness.unlink, missing_ok=True)
        self.start_node()
        return gateway

    def test_a_new_gateway_agrees_with_one_that_was_slow_to_count_an_outage(self):
        running = self.gateway_after_outage()
        eventually(lambda: running.metric("clock_steps_total"))
        self.slowness.unlink()
        retries = running.metric("clock_retries_total")
        clients = [self.gateway(2).connect(), running.connect()]
        times = [time_of(clients[number % 2]) for number in range(50)]
        self.assertEqual(times, sorted(times))
        self.assertEqual(running.metric("clock_steps_total"), 1)  # a second step would shorten locks
        self.assertGreater(retries, 0)

    def assert_waits_until_an_outage_is_counted(self, *command):
        running = self.gateway_after_outage()
        began = time.monotonic()  # the gateway's wait of at most 2 s begins later
        with ThreadPoolExecutor() as pool:
            reply = pool.submit(lambda: (running.connect()(*command), running.log(), time.monotonic()))
            while not reply.done():
                asked = time.monotonic()
                if running.metric("clock_retries_total") == 0:
                    began = asked
        answer, log, ended = reply.result()
        self.assertNotIsInstance(answer, Error)
        self.assertTrue("moved the gateways' time" in log or ended > began + 2, log)

    def test_time_waits_until_an_outage_is_counted(self):
        self.assert_waits_until_an_outage_is_counted("TIME")

    def test_a_script_waits_until_an_outage_is_counted(self):
        self.assert_waits_until_an_outage_is_counted("EVAL", "return redis.call('time')", 0)
