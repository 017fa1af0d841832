"""All gateways have one time of day."""
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from base import ServiceTest
from harness.clients.redis import Error
from harness.faults import preloaded, wrong_clock
from harness.waiting import eventually


HOUR = 3600
WRITE_WITH_TIME = ("EVAL", "redis.call('set', 'key', 1) return redis.call('time')", 0)


def time_of(client):
    seconds, microseconds = client("TIME")
    return int(seconds) + int(microseconds) / 1e6


class Clocks(ServiceTest):
    def test_a_wrong_clock_changes_nothing_until_an_operator_says_so(self):
        right, ahead = self.gateway(1), self.gateway(2, env=wrong_clock(HOUR))
        clients = [right.connect(), ahead.connect()]
        times = [time_of(clients[number % 2]) for number in range(50)]
        times += [float(clients[1]("EVAL", "local t = redis.call('time') return t[1] + 1", 0)), time.time() + 60]
        self.assertEqual(times, sorted(times))
        end = int(times[0]) + 600
        self.assertEqual([client("SET", "lock", 1, "NX", "EXAT", end) for client in clients[::-1]], ["OK", None])
        self.assertAlmostEqual(clients[1]("EXPIRETIME", "lock"), end, delta=60)
        self.assertRegex(ahead.log(), r"clock is 3[56]\d\d.\d s ahead")

        ahead.send_signal(signal.SIGUSR2)
        eventually(lambda: time_of(clients[0]) > time.time() + HOUR / 2)
        right.send_signal(signal.SIGUSR2)
        eventually(lambda: time_of(clients[1]) < time.time() + HOUR / 2)

    def test_a_passing_error_of_all_clocks_passes(self):
        flag = self.cluster.folder / "wrong"
        gateways = [self.gateway(number, env=wrong_clock(HOUR, flag)) for number in (1, 2)]
        time.sleep(1)  # they compare their clocks meanwhile
        flag.touch()
        eventually(lambda: all(time_of(each.connect()) > time.time() + HOUR / 2 for each in gateways))
        flag.unlink()
        eventually(lambda: all(abs(time_of(each.connect()) - time.time()) < 60 for each in gateways))
        end = int(time.time()) + 600
        self.assertEqual([each.connect()("SET", "lock", 1, "NX", "EXAT", end) for each in gateways], ["OK", None])

    def test_the_time_jumps_only_when_a_clock_that_was_ahead_all_along_has_jumped_too(self):
        flags = [self.cluster.folder / name for name in ("first", "second")]
        right = self.gateway(1, env=wrong_clock(HOUR, flags[0]))
        ahead = self.gateway(2, env=wrong_clock(HOUR) | wrong_clock(HOUR, flags[1]))
        time.sleep(1)  # they compare their clocks meanwhile
        flags[0].touch()
        eventually(lambda: "s ahead of the gateways' time" in right.log())
        time.sleep(1)  # a step would follow at once
        self.assertAlmostEqual(time_of(ahead.connect()), time.time(), delta=HOUR / 2)

        flags[0].unlink()
        time.sleep(1)
        for flag in flags:
            flag.touch()
        eventually(lambda: time_of(ahead.connect()) > time.time() + HOUR / 2)

    def test_a_script_reads_the_time_behind_a_barrier_even_at_a_lone_gateway(self):
        gateway = self.gateway(1)
        client, before = gateway.connect(), gateway.metric("barriers_total")
        for _ in range(100):
            client(*WRITE_WITH_TIME)
        self.assertGreaterEqual(gateway.metric("barriers_total"), before + 100)

    def test_the_time_outlives_all_gateways(self):
        self.gateway(1).stop()
        self.assertAlmostEqual(time_of(self.gateway(2, env=wrong_clock(HOUR)).connect()), time.time(), delta=HOUR / 2)


class Faults(ServiceTest):
    """The machines have wrong clocks, so only the gateways can know how long the cluster was down."""

    durability = "disk"

    def assert_goes_on(self, disturb, resume):
        self.gateway(1).stop()
        running = self.gateway(2, env=wrong_clock(-HOUR))
        before = time_of(running.connect())
        began = time.monotonic()
        disturb()
        passed = time.monotonic() - began
        resume()
        eventually(lambda: not isinstance(running.connect()("TIME"), Error) and running.metric("clock_steps_total"))
        for gateway in running, self.gateway(3, env=wrong_clock(HOUR)):
            self.assertTrue(before + 0.99 * passed < time_of(gateway.connect()) < before + HOUR / 2)

    def test_an_outage_counts(self):
        def outage():
            self.cluster.kill()
            time.sleep(2)

        self.assert_goes_on(outage, self.cluster.start)

    def test_a_restore_does_not_set_it_back(self):
        def save():
            self.native("snapshot", "save", backup)
            time.sleep(2)

        backup = self.cluster.folder / "backup"
        self.assert_goes_on(save, lambda: self.cluster.restore(backup))

    def test_a_new_gateway_counts_an_outage_that_nobody_has_seen(self):
        self.gateway(1).stop()
        self.cluster.kill()
        self.cluster.start()
        self.assertGreater(time_of(self.gateway(2, env=wrong_clock(HOUR)).connect()), time.time() + HOUR / 2)

    def gateway_after_outage(self):
        """It is slow until self.slowness is deleted."""
        self.slowness = self.cluster.folder / "slow"
        gateway = self.gateway(1, env=preloaded("tests/gateway/several/libslow_sender.so", SLOW_WHILE=self.slowness))
        self.cluster.kill()
        time.sleep(2)
        self.slowness.touch()
        self.addCleanup(self.slowness.unlink, missing_ok=True)
        self.cluster.start()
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
