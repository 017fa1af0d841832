#!/usr/bin/env python3
"""Plants bad settings in a fake host (host.py), and runs `conclave tune` on it: test_tune.py CONCLAVE [TEST...]"""
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from host import CARD, CGROUP, CLOCK, CONCLAVE, CPU, DISK, DPDK, DRIVE, LIMITS, MOUNTS, NODE, OTHER, PAGES, PCI
from host import ROUTES, UDP, XDP, Host

BETTER, BROKEN, UNKNOWN = "improvable", "broken", "unknown"
MEASURED = {"clock.slew", "disk.synced_write", "disk.shared_blocks"}  # on the machine that runs the test
FAST = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None  # each run makes synced writes
NET = "sys/class/net/tune0"
UNUSED = {"proc/net/route": ROUTES.splitlines()[0]}
RECORD = "run/conclave-tune/undo.json"
GOVERNOR = f"{CPU}/cpu5/cpufreq/scaling_governor"
TRANSPARENT = "sys/kernel/mm/transparent_hugepage/enabled"
RMEM = "proc/sys/net/core/rmem_max"
SUBNET = ROUTES + "\ntune0\t0000000A\t00000000\t0001\t0\t0\t0\t"  # the mask follows, lowest byte first
MOUNTINFO = "proc/self/mountinfo"
NO_PAGES = {f"{PAGES}/nr_hugepages": 0, f"{PAGES}/free_hugepages": 0}
UNFLUSHED = {
    f"{DISK}/queue/write_cache": "write through",
    f"{DISK}/device/scsi_disk/0:0:0:0/cache_type": "write back",
}
VERSION_1 = {
    "proc/self/cgroup": "3:cpu,cpuacct:/a\n0::/",
    "sys/fs/cgroup/cpu/a/cpu.cfs_quota_us": 50000,
    "sys/fs/cgroup/cpu/a/cpu.cfs_period_us": 100000,
}
PACKET = XDP.replace("net_af_xdp", "net_af_packet")
TWO_QUEUES = UNUSED | {f"{NET}/queues/rx-1/rps_cpus": 0}


def two_groups(config):
    return config.replace("[node]", "groups = 2\n[node]")


def limit(label, value):
    return {"proc/self/limits": f"Max {label}  {value}  unlimited\n{LIMITS}"}


# Check, configuration, files (None: removed), result, and a part of the command or of the advice.
PLANTED = [
    ("cpu.pinning", NODE, {}, BETTER, "add the [topology]"),
    ("cpu.pinning", UDP.replace("wal = 6", "wal = 16"), {}, BROKEN, "Choose other CPUs"),
    ("cpu.pinning", UDP, {f"{CGROUP}/cpuset.cpus.effective": "0-5"}, BROKEN, "Choose other CPUs"),
    ("cpu.isolation", UDP, {f"{CPU}/isolated": ""}, BETTER, "isolcpus=managed_irq,domain,4-6 nohz_full=4-6"),
    ("cpu.siblings", UDP.replace("wal = 6", "wal = 12"), {f"{CPU}/isolated": "4-12"}, BETTER, "Choose other CPUs"),
    ("cpu.governor", UDP, {GOVERNOR: "powersave"}, BETTER, "for n in 5; do echo performance"),
    ("cpu.interrupts", UDP, {"proc/irq/31/smp_affinity_list": "0-15"}, BETTER, "for n in 31; do echo 0-3,8-15 >"),
    ("cpu.card_numa", DPDK.replace("--in-memory", "--no-huge"), {f"{PCI}/{CARD}/numa_node": 0}, BETTER, "socket"),
    ("cpu.disk_numa", UDP, {f"{PCI}/{DRIVE}/numa_node": 0}, BETTER, "socket"),
    ("cpu.quota", UDP, {f"{CGROUP}/cpu.max": "300000 100000"}, BETTER, f"echo max > /{CGROUP}/cpu.max"),
    ("cpu.quota", UDP, VERSION_1, BETTER, "echo -1 > /sys/fs/cgroup/cpu/a/cpu.cfs_quota_us"),
    ("net.card", XDP.replace("tune0", "tune9"), {}, BROKEN, "Correct the name"),
    ("net.link", UDP, {f"{NET}/flags": "0x1002"}, BROKEN, "ip link set dev tune0 up"),
    ("net.link", XDP, UNUSED | {f"{NET}/carrier": 0}, BROKEN, "cable"),
    ("net.mtu", UDP, {f"{NET}/mtu": 1499}, BETTER, "ip link set dev tune0 mtu 1500"),
    ("net.mtu", UDP, {f"{NET}/mtu": 1071}, BROKEN, "ip link set dev tune0 mtu 1500"),
    ("net.queues", XDP, TWO_QUEUES, BETTER, "ethtool -L tune0 combined 1 || ethtool -L tune0 rx 1 tx 1"),
    ("net.queues", two_groups(XDP).replace("tune0", "tune0,queue_count=2"), UNUSED, BROKEN, "tune0 combined 2"),
    ("net.vdev", two_groups(XDP), TWO_QUEUES, BROKEN, "Write queue_count=2 in its --vdev"),
    ("net.vdev", two_groups(PACKET), UNUSED, BROKEN, "Write qpairs=2 in its --vdev"),
    ("net.vdev", PACKET.replace("tune0", "tune0,qpairs=2"), UNUSED, BROKEN, "are lost. Write qpairs=1"),
    ("net.twice", PACKET.replace("tune0", "tune0 --vdev=net_af_packet1,iface=tune0"), UNUSED, BETTER, "own iface="),
    ("net.mtu", XDP, UNUSED | {f"{NET}/mtu": 9000}, BROKEN, "ip link set dev tune0 mtu 1500"),
    ("net.shared", XDP, {}, BROKEN, "another interface"),
    ("net.receive_buffer", UDP, {RMEM: 212992}, BETTER, f"echo 4194304 > /{RMEM}"),
    ("net.send_buffer", UDP, {"proc/sys/net/core/wmem_max": 212992}, BETTER, "echo 4194304 >"),
    ("net.neighbours", UDP, {"proc/net/route": SUBNET + "00F0FFFF"}, BETTER, "echo 4096 > /proc/sys/net/ipv4/neigh"),
    ("net.neighbours", UDP, {"proc/net/route": SUBNET + "000000FF"}, BETTER, "echo 32768 >"),
    ("net.driver", DPDK, {f"{PCI}/{CARD}/driver": None}, BROKEN, f"--bind=vfio-pci {CARD}"),
    ("net.driver", DPDK, {f"{PCI}/{CARD}/vendor": "0x15b3"}, BROKEN, f"--bind=mlx5_core {CARD}"),
    ("net.driver", DPDK.replace(CARD, DRIVE), {}, BROKEN, "Correct the address"),
    ("net.iommu", DPDK, {f"{PCI}/{CARD}/iommu_group": None}, BROKEN, "intel_iommu=on"),
    ("net.iommu", DPDK, {f"sys/kernel/iommu_groups/0/devices/{DRIVE}": ""}, BROKEN, "another slot"),
    ("net.modules", DPDK, {"sys/module/vfio_iommu_type1": None}, BROKEN, "modprobe -a vfio_iommu_type1"),
    ("disk.file_system", UDP, {MOUNTINFO: MOUNTS.replace("xfs", "tmpfs")}, BROKEN, "Move [node] data_dir"),
    ("disk.file_system", UDP, {MOUNTINFO: MOUNTS.replace("xfs", "btrfs")}, BETTER, "Move [node] data_dir"),
    ("disk.file_system", UDP, {MOUNTINFO: MOUNTS.replace("xfs", "nfs4")}, BETTER, "Move [node] data_dir"),
    ("disk.file_system", UDP, {MOUNTINFO: MOUNTS + ",nobarrier"}, BROKEN, "remount,barrier /var/lib/conclave"),
    ("disk.file_system", UDP, {MOUNTINFO: MOUNTS.replace("rw shared", "ro shared")}, BROKEN, "remount,rw"),
    ("disk.write_cache", UDP, UNFLUSHED, BROKEN, f"echo 'write back' > /{DISK}/queue/write_cache"),
    ("memory.hugepages", DPDK, NO_PAGES, BROKEN, f"echo 64 > /{PAGES}/nr_hugepages"),
    ("memory.hugepages", DPDK, {f"{PAGES}/free_hugepages": 0}, BROKEN, "echo 128 >"),
    ("memory.hugepages", DPDK.replace("-a ", "--socket-mem 0,512 -a "), {}, BROKEN, "echo 256 >"),
    ("memory.hugetlbfs", DPDK.replace("--in-memory", ""), {}, BROKEN, "mount -t hugetlbfs"),
    ("memory.transparent", UDP, {TRANSPARENT: "always madvise [never]"}, BETTER, "echo madvise >"),
    ("clock.source", UDP, {f"{CLOCK}/current_clocksource": "hpet"}, BETTER, "echo tsc >"),
    ("limit.locked_memory", UDP, limit("locked memory", 8 << 20), BETTER, "LimitMEMLOCK=infinity"),
    ("limit.locked_memory", DPDK, limit("locked memory", 8 << 20), BROKEN, "LimitMEMLOCK=infinity"),
    ("limit.file_size", UDP, limit("file size", 4096), BROKEN, "LimitFSIZE=infinity"),
    ("limit.address_space", UDP, limit("address space", 1 << 30), BETTER, "LimitAS=infinity"),
    ("limit.open_files", UDP, limit("open files", 256), BETTER, "LimitNOFILE=1024"),
]
# The file that a check must be able to read.
NEEDED = {
    "cpu.pinning": f"{CPU}/online",
    "cpu.isolation": f"{CPU}/isolated",
    "cpu.siblings": f"{CPU}/cpu4/topology/thread_siblings_list",
    "cpu.governor": GOVERNOR,
    "cpu.interrupts": "proc/irq/30/smp_affinity_list",
    "cpu.card_numa": f"{PCI}/{OTHER}/numa_node",
    "cpu.quota": f"{CGROUP}/cpu.max",
    "net.card": "proc/net/route",
    "net.link": f"{NET}/carrier",
    "net.mtu": f"{NET}/mtu",
    "net.receive_buffer": RMEM,
    "disk.file_system": MOUNTINFO,
    "disk.write_cache": f"{DISK}/queue/write_cache",
    "memory.transparent": TRANSPARENT,
    "clock.source": f"{CLOCK}/current_clocksource",
    "limit.open_files": "proc/self/limits",
}


def findings(result):
    checks = result["checks"].items()
    return {name: check["result"] for name, check in checks if check["result"] != "ok" and name not in MEASURED}


class Case(unittest.TestCase):
    def new_host(self, files=None):
        directory = tempfile.TemporaryDirectory(dir=FAST)
        self.addCleanup(directory.cleanup)
        host = Host(directory.name)
        for path, text in (files or {}).items():
            if text is not None:
                host.write(path, text)
            else:
                (os.unlink if (host.root / path).is_symlink() else shutil.rmtree)(host.root / path)
        return host


class Checks(Case):
    def test_good_host(self):
        host = self.new_host()
        before = host.files()
        for config in UDP, DPDK, DPDK.replace(f"-a {CARD}", "\ndevice = 81:00.0"):
            result = host.tune(config)
            self.assertEqual(findings(result), {})
            self.assertEqual(
                result["status"], 10 if any(c["result"] == UNKNOWN for c in result["checks"].values()) else 0
            )
            self.assertIn("median", result["checks"]["disk.synced_write"]["current"])
        self.assertEqual(host.files(), before)

    def test_the_usual_table_of_neighbours_holds_a_small_subnet(self):
        check = self.new_host({"proc/net/route": SUBNET + "00FCFFFF"}).tune(UDP)["checks"]["net.neighbours"]
        self.assertEqual((check["result"], check["current"]), ("ok", "1024"))

    def test_planted(self):
        for name, config, files, grade, fix in PLANTED:
            with self.subTest(check=name, fix=fix):
                result = self.new_host(files).tune(config, "--strict")
                check = result["checks"][name]
                self.assertEqual((findings(result), result["status"]), ({name: grade}, 15))
                self.assertIn(fix, f"{check['command']} {check['advice']}")
                self.assertEqual(subprocess.run(["bash", "-n", "-c", check["command"] or ":"]).returncode, 0)

    def test_text(self):
        done = self.new_host({RMEM: 212992}).run(UDP)
        self.assertNotEqual(done.returncode, 15)
        self.assertRegex(done.stdout, r"could be better +net.receive_buffer: 212992\n +wanted: 4194304 or more\n")
        self.assertIn(f"fix (--apply): echo 4194304 > /{RMEM}\n", done.stdout)
        self.assertIn("[topology]\nport = 4\nconsensus = 5\nwal = 6\n", done.stdout)

    def test_good_host_for_xdp(self):
        self.assertEqual(findings(self.new_host(UNUSED).tune(XDP)), {})

    def test_unreadable_host(self):
        host = self.new_host({"proc": None, "sys": None})
        for config in NODE, UDP, DPDK, XDP:
            result = host.tune(config)
            self.assertEqual({check["result"] for check in result["checks"].values()}, {UNKNOWN})
            self.assertEqual((result["status"], result["topology"]), (10, None))

    def test_odd_files(self):
        host = self.new_host()
        for name, path in NEEDED.items():
            good = host.read(path)
            for odd in b"7 dwarfs\n", b"\xff\x1b[2J", b"1\x000", b"-" + b"9" * 100000 + b"?":
                with self.subTest(check=name, content=odd[:10]):
                    host.write(path, odd)
                    self.assertEqual(host.tune(UDP)["checks"][name]["result"], UNKNOWN)
            host.write(path, good)

    def test_proposal(self):
        host = self.new_host({f"{CPU}/isolated": "6-7"})

        def proposal(groups):
            topology = host.tune(NODE.replace("[node]", f"groups = {groups}\n[node]"))["topology"]
            return topology and (topology["port"], topology["consensus"], topology["wal"])

        self.assertEqual(proposal(1), ([6], [7], [4]))
        self.assertEqual(proposal(2), ([6], [7, 4], [5]))
        self.assertEqual(proposal(3), ([6, 7, 4],) * 3)
        self.assertEqual(proposal(5), None)
        host.write(f"{PCI}/{OTHER}/numa_node", 0)
        self.assertEqual(proposal(1), ([1], [2], [3]))

    def test_suggestions(self):
        host = self.new_host()
        worker, descriptors = {"wal": ("submit", "worker")}, {"port": ("rx_descriptors", "2048")}
        cases = [
            (NODE, worker),
            (NODE + "submit = worker\n", {}),
            (NODE + "[topology]\nthreads = separate\n", {}),
            (UDP, {}),
            (XDP, {}),
            (DPDK.replace("wal = 6", "wal = 5"), worker | descriptors),
            (DPDK + "rx_descriptors = 2048\n", {}),
        ]
        for config, wanted in cases:
            lines = host.tune(config)["suggestions"]
            self.assertEqual({line["section"]: (line["key"], line["value"]) for line in lines}, wanted)
        text = host.run(DPDK.replace("wal = 6", "wal = 5")).stdout
        pasted = text[text.index("\n; ") : text.index("\n; Proposed")]
        self.assertEqual(host.tune(DPDK.replace("wal = 6", "wal = 5") + pasted)["suggestions"], [])

    def test_new_cluster_needs_no_suggestion(self):
        host = self.new_host()
        keys = host.root / "cluster"
        subprocess.check_output([CONCLAVE, "cluster", "new", "--nodes", "1@10.0.0.1:7100", "--dir", keys])
        extend = "cluster", "extend", "2@10.0.0.2:7100", "--nodes", "1@10.0.0.1:7100"
        subprocess.check_output([CONCLAVE, *extend, "--dir", keys])
        for node in "node-1", "node-2":
            self.assertEqual(host.tune((keys / node / "node.ini").read_text())["suggestions"], [])

    def test_stacked_devices(self):
        host = self.new_host(UNFLUSHED | {MOUNTINFO: MOUNTS.replace("259:1", "253:0")})
        host.link("sys/dev/block/253:0", "sys/devices/virtual/block/dm-0")
        host.link("sys/devices/virtual/block/dm-0/slaves/nvme0n1p1", f"{DISK}/nvme0n1p1")
        self.assertEqual(findings(host.tune(UDP)), {"disk.write_cache": BROKEN})

    def test_running_node(self):
        node = {"proc/77/limits": LIMITS, "proc/77/cgroup": "0::/", "proc/77/status": "HugetlbPages:\t 131072 kB"}
        host = self.new_host(node | limit("open files", 8) | {f"{PAGES}/free_hugepages": 0})
        self.assertEqual(findings(host.tune(DPDK, "--pid", "77")), {})
        self.assertEqual(host.run(DPDK, "--pid", "78").returncode, 2)

    def test_quoting(self):
        for name in "my data", "it's $(true) `x`", "a\\b", "größe", "a\tb'c":
            point = "/mnt/" + name.replace("\\", "\\134").replace(" ", "\\040").replace("\t", "\\011")
            host = self.new_host({MOUNTINFO: f"21 1 259:1 / {point} ro - xfs /dev/x ro", f"mnt/{name}/file": ""})
            host.link("var/lib/conclave/data/link", f"mnt/{name}")
            command = host.tune(UDP.replace("/data", "/data/link"))["checks"]["disk.file_system"]["command"]
            shown = command.replace("mount -o remount,rw", "printf %s", 1)
            self.assertEqual(subprocess.check_output(["bash", "-c", shown]).decode(), f"/mnt/{name}")

    def test_configurations(self):
        host = self.new_host()
        for config in "\ufeff" + DPDK.replace("\n", "\r\n"), DPDK.replace("\n", "  ; note\n"), DPDK.strip():
            self.assertEqual(host.tune(config)["checks"]["net.driver"]["result"], "ok")
        for config in "", UDP.encode("utf-16"), UDP + "wall = 1\n":
            done = host.run(config, "--apply")
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn("node.ini", done.stderr)
        self.assertEqual(findings(host.tune(DPDK.replace(f"-a {CARD}", "")))["net.card"], UNKNOWN)

    def test_usage(self):
        host = self.new_host()
        self.assertEqual(host.run(UDP, "--apply", "--undo").returncode, 2)
        self.assertEqual(host.run(UDP, "--root", "").returncode, 2)
        self.assertEqual(subprocess.run([CONCLAVE, "tune"], capture_output=True).returncode, 2)
        words = [CONCLAVE, "complete", "--", "tune", "--config", str(host.file)[:-2]]
        self.assertEqual(subprocess.check_output(words, text=True), f"{host.file}\n")


class Changes(Case):
    def test_apply_and_undo(self):
        bad = {GOVERNOR: "powersave", RMEM: 212992, "proc/irq/30/smp_affinity_list": "0-15"}
        host = self.new_host(bad | UNFLUSHED | {f"{CLOCK}/current_clocksource": "hpet"})
        before = host.files()
        result = host.tune(UDP, "--apply")
        self.assertEqual((findings(result), len(result["changes"])), ({}, 5))
        self.assertEqual(host.tune(UDP, "--apply")["changes"], [])
        self.assertEqual(host.tune(UDP, "--undo")["status"], 0)
        self.assertEqual(host.files(), before)
        self.assertEqual(host.run(UDP, "--undo").stdout, "There is nothing to change.\n")

    def test_oldest_value_returns(self):
        host = self.new_host(NO_PAGES | {TRANSPARENT: "always madvise [never]"})
        host.tune(DPDK, "--apply")
        self.assertEqual((host.read(f"{PAGES}/nr_hugepages"), host.read(TRANSPARENT)), ("64", "madvise"))
        host.tune(DPDK, "--apply")
        self.assertEqual(len(host.tune(DPDK, "--undo")["changes"]), 2)
        self.assertEqual((host.read(f"{PAGES}/nr_hugepages"), host.read(TRANSPARENT)), ("0", "never"))

    def test_only(self):
        host = self.new_host(NO_PAGES | {RMEM: 212992, GOVERNOR: "powersave"})
        result = host.tune(UDP, "--only", "net", "--apply")
        self.assertEqual({name.split(".")[0] for name in result["checks"]}, {"net"})
        self.assertEqual((result["status"], host.read(RMEM), host.read(GOVERNOR)), (0, "4194304", "powersave"))
        self.assertNotIn("topology", host.run(UDP, "--only", "net.mtu").stdout)
        for wrong in ["ne"], [""], ["memory.hugepages"], ["cp", "--apply"], ["net", "--undo"]:
            done = host.run(UDP, "--only", *wrong)
            self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertEqual((host.read(RMEM), host.read(GOVERNOR)), ("4194304", "powersave"))

    def test_drop_in_only_adds_small_hugepages(self):
        drop_in = Path(__file__).parents[2] / "packaging/systemd/hugepages.conf"
        options = drop_in.read_text().split("node.ini")[1].split()
        large = PAGES.replace("2048", "1048576")
        for total, free, wanted in (0, 0, 64), (5000, 64, 5000), (5000, 4, 5060):
            pools = {f"{PAGES}/nr_hugepages": total, f"{PAGES}/free_hugepages": free}
            pools |= {f"{large}/nr_hugepages": 8, f"{large}/free_hugepages": 0}
            host = self.new_host(pools | {GOVERNOR: "powersave"})
            host.run(DPDK, *options)
            after = [host.read(path) for path in (f"{PAGES}/nr_hugepages", f"{large}/nr_hugepages", GOVERNOR)]
            self.assertEqual(after, [str(wanted), "8", "powersave"])

    def test_mtu_of_used_interface_stays(self):
        host = self.new_host({f"{NET}/mtu": 1460})
        self.assertEqual(host.tune(XDP, "--apply")["changes"], [])
        host.write("proc/net/route", ROUTES.splitlines()[0])
        self.assertEqual(findings(host.tune(XDP, "--apply")), {})

    def test_link_in_use_stays_up(self):
        for routes, flags in (ROUTES.splitlines()[0], "0x1002"), (ROUTES, "0x1003"):
            host = self.new_host({f"{NET}/flags": "0x1002", "proc/net/route": routes})
            self.assertNotIn("net.link", findings(host.tune(XDP, "--apply")))
            self.assertEqual((host.tune(XDP, "--undo")["status"], host.read(f"{NET}/flags")), (0, flags))

    def test_hugepages_leave_memory(self):
        host = self.new_host(NO_PAGES | {"proc/meminfo": "MemAvailable:     200000 kB"})
        self.assertEqual((host.tune(DPDK, "--apply")["status"], host.read(f"{PAGES}/nr_hugepages")), (8, "0"))

    def test_nothing_is_undone_under_a_node(self):
        host = self.new_host({f"{NET}/flags": "0x1002", "proc/net/route": ROUTES.splitlines()[0]})
        host.tune(XDP, "--apply")
        host.write("proc/77/comm", "conclaved")
        self.assertEqual((host.tune(XDP, "--undo")["status"], host.read(f"{NET}/flags")), (8, "0x1003"))

    def test_binding(self):
        host = self.new_host()
        host.give_card_to_kernel()
        drivers = "sys/bus/pci/drivers"
        change = {"target": CARD, "from": "ixgbe", "to": "vfio-pci", "error": None}
        self.assertEqual(host.tune(DPDK, "--apply")["changes"], [change])
        self.assertEqual((host.read(f"{drivers}/ixgbe/unbind"), host.read(f"{drivers}/vfio-pci/bind")), (CARD, CARD))
        host.bind(CARD, "vfio-pci")
        (host.root / drivers / "ixgbe/bind").unlink()
        self.assertEqual(host.tune(DPDK, "--undo")["status"], 1)
        host.write(f"{drivers}/ixgbe/bind", "")
        self.assertEqual(host.tune(DPDK, "--undo")["status"], 0)
        self.assertEqual((host.read(f"{drivers}/vfio-pci/unbind"), host.read(f"{drivers}/ixgbe/bind")), (CARD, CARD))
        self.assertEqual(host.read(f"{PCI}/{CARD}/driver_override"), "")

    def test_failed_binding(self):
        host = self.new_host()
        host.give_card_to_kernel()
        (host.root / "sys/bus/pci/drivers/vfio-pci/bind").unlink()
        self.assertEqual(host.tune(DPDK, "--apply")["status"], 1)
        self.assertFalse((host.root / RECORD).exists())

    def test_card_in_use_stays(self):
        interface = f"{PCI}/{CARD}/net/tune1"
        uses = [
            ("has a route", "proc/net/route", ROUTES.replace("tune0", "tune1")),
            ("has a route", "proc/net/ipv6_route", f"{'0' * 32} 00 {'0' * 32} 00 {'0' * 32} 0 0 0 3    tune1"),
            ("has an address", "proc/net/if_inet6", "fd000000000000000000000000000002 04 40 00 82    tune1"),
            ("may have a route", "proc/net/route", b"\0"),
            ("bond", f"{interface}/upper_bond0", ""),
            ("virtual functions", f"{PCI}/{CARD}/sriov_numvfs", "1"),
            ("is up", f"{interface}/flags", "0x1003"),
            ("tune2 is up", f"{PCI}/{CARD}/net/tune2/flags", "0x1003"),
            ("not visible", interface, None),
            ("net.iommu", f"sys/kernel/iommu_groups/0/devices/{DRIVE}", ""),
            ("not loaded", "sys/bus/pci/drivers/vfio-pci", None),
        ]
        for reason, path, text in uses:
            with self.subTest(reason=reason, path=path):
                host = self.new_host()
                host.give_card_to_kernel()
                shutil.rmtree(host.root / path) if text is None else host.write(path, text)
                before = host.files()
                result = host.tune(DPDK, "--apply")
                self.assertEqual((result["status"], host.files()), (8, before))
                self.assertIn(reason, result["changes"][0]["error"])

    def test_card_with_ipv4_address_stays(self):
        host = self.new_host()
        host.bind(CARD, "ixgbe")
        host.add_interface(CARD, "lo", "0x1002")  # only the kernel knows IPv4 addresses, and this name has one
        self.assertIn("lo has an address", host.tune(DPDK, "--apply")["changes"][0]["error"])

    def test_no_change_without_record(self):
        host = self.new_host({RMEM: 212992, f"{RECORD}.new/obstacle": ""})
        self.assertEqual((host.tune(UDP, "--apply")["status"], host.read(RMEM)), (1, "212992"))

    def test_damaged_record(self):
        for record in "", "{}", '[{"path": "/sys/../etc/x", "from": "a", "to": "b"}]', '[{"from": "a", "to": "b"}]':
            host = self.new_host({RMEM: 212992, RECORD: record, "etc/x": "b"})
            before = host.files()
            self.assertEqual([host.run(UDP, option).returncode for option in ("--apply", "--undo")], [14, 14])
            self.assertEqual(host.files(), before)

    def test_one_at_a_time(self):
        host = self.new_host({RECORD: "[]"})
        directory = os.open((host.root / RECORD).parent, os.O_RDONLY)
        self.addCleanup(os.close, directory)
        fcntl.flock(directory, fcntl.LOCK_EX)
        self.assertEqual(host.run(UDP, "--apply").returncode, 8)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
