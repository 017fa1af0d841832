"""A well-tuned host as a tree of files. Every run of `conclave tune` gets this tree as its root.

The host has two NUMA nodes with four cores each. CPU N + 8 is the second hyperthread of CPU N. The node's card and
its drive are on NUMA node 1.
"""
import json
import os
import subprocess
import sys
from pathlib import Path

CONCLAVE = os.path.abspath(sys.argv[1])
CPU = "sys/devices/system/cpu"
CARD, OTHER, DRIVE = "0000:81:00.0", "0000:01:00.0", "0000:82:00.0"
PCI = "sys/devices/pci0000:00"
DISK = f"{PCI}/{DRIVE}/nvme/nvme0/nvme0n1"
PAGES = "sys/devices/system/node/node1/hugepages/hugepages-2048kB"
CLOCK = "sys/devices/system/clocksource/clocksource0"
CGROUP = "sys/fs/cgroup/system.slice"
MOUNTS = "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n21 20 259:1 / /var/lib/conclave rw shared:1 - xfs /dev/nvme0n1p1 rw"
ROUTES = (
    "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\ntune0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000"
)
LIMITS = """Limit                     Soft Limit           Hard Limit           Units
Max file size             unlimited            unlimited            bytes
Max open files            4096                 4096                 files
Max locked memory         unlimited            unlimited            bytes
Max address space         unlimited            unlimited            bytes"""
NODE = "[cluster]\nid = 1\nnodes = 1@10.0.0.1:7100\n[node]\nid = 1\ndata_dir = /var/lib/conclave/data\n"
NODE += "[raft]\nelection = 60s\nlog_size = 64KiB\n[wal]\nsegment_size = 1MiB\n"
PINNED = "[topology]\nport = 4\nconsensus = 5\nwal = 6\n"
UDP = NODE + PINNED
DPDK = UDP + f"[port]\ntype = dpdk\neal = --in-memory -a {CARD}\n"
XDP = UDP + "[port]\ntype = dpdk\neal = --no-huge --vdev=net_af_xdp0,iface=tune0\n"


class Host:
    def __init__(self, directory):
        self.root = Path(directory) / "root"
        self.file = Path(directory) / "node.ini"
        self.add_cpus()
        self.add_devices()
        files = {
            f"{PAGES}/nr_hugepages": 64,
            f"{PAGES}/free_hugepages": 64,
            "sys/kernel/mm/transparent_hugepage/enabled": "always [madvise] never",
            f"{CLOCK}/current_clocksource": "tsc",
            f"{CLOCK}/available_clocksource": "tsc hpet acpi_pm ",
            f"{CGROUP}/cpu.max": "max 100000",
            f"{CGROUP}/conclave.service/cpu.max": "max 100000",
            "proc/self/cgroup": "0::/system.slice/conclave.service",
            "proc/self/limits": LIMITS,
            "proc/self/status": "HugetlbPages:\t       0 kB\nCapEff:\t0000000000000000",
            "proc/self/mountinfo": MOUNTS,
            "proc/net/route": ROUTES,
            "proc/irq/30/smp_affinity_list": "0-3",
            "proc/sys/net/core/rmem_max": 4194304,
            "proc/sys/net/core/wmem_max": 4194304,
            "proc/sys/net/ipv4/neigh/default/gc_thresh3": 1024,
        }
        for path, text in files.items():
            self.write(path, text)
        for path in "run", "var/lib/conclave/data", "sys/module/vfio_iommu_type1":
            (self.root / path).mkdir(parents=True)

    def add_cpus(self):
        self.write(f"{CPU}/online", "0-15")
        self.write(f"{CPU}/isolated", "4-7")
        self.write("sys/devices/system/node/node0/cpulist", "0-3,8-11")
        self.write("sys/devices/system/node/node1/cpulist", "4-7,12-15")
        for cpu in range(16):
            self.write(f"{CPU}/cpu{cpu}/topology/thread_siblings_list", f"{cpu % 8},{cpu % 8 + 8}")
            self.write(f"{CPU}/cpu{cpu}/cpufreq/scaling_governor", "performance")

    def add_devices(self):
        for group, (address, kind, driver) in enumerate(
            [(CARD, "0x020000", "vfio-pci"), (OTHER, "0x020000", "ixgbe"), (DRIVE, "0x010802", "nvme")]
        ):
            for name, text in {"class": kind, "vendor": "0x8086", "numa_node": 1, "driver_override": "(null)"}.items():
                self.write(f"{PCI}/{address}/{name}", text)
            self.link(f"sys/bus/pci/devices/{address}", f"{PCI}/{address}")
            self.link(f"sys/kernel/iommu_groups/{group}/devices/{address}", f"{PCI}/{address}")
            self.link(f"{PCI}/{address}/iommu_group", f"sys/kernel/iommu_groups/{group}")
            self.bind(address, driver)
        self.add_interface(OTHER, "tune0", "0x1003")
        self.write(f"{DISK}/queue/write_cache", "write back")
        self.write(f"{DISK}/nvme0n1p1/partition", 1)
        self.link("sys/dev/block/259:1", f"{DISK}/nvme0n1p1")

    def add_interface(self, address, name, flags):
        for file, text in {"flags": flags, "carrier": 1, "mtu": 1500, "queues/rx-0/rps_cpus": 0}.items():
            self.write(f"{PCI}/{address}/net/{name}/{file}", text)
        self.link(f"sys/class/net/{name}", f"{PCI}/{address}/net/{name}")

    def bind(self, address, driver):
        """Does what the kernel does after a write to the driver's file `bind`."""
        for file in "bind", "unbind":
            self.write(f"sys/bus/pci/drivers/{driver}/{file}", "")
        self.link(f"{PCI}/{address}/driver", f"sys/bus/pci/drivers/{driver}")

    def give_card_to_kernel(self, flags="0x1002"):
        self.bind(CARD, "ixgbe")
        self.add_interface(CARD, "tune1", flags)

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_bytes(text if isinstance(text, bytes) else f"{text}\n".encode())

    def read(self, path):
        return (self.root / path).read_text().strip()

    def link(self, path, target):
        link = self.root / path
        link.parent.mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(os.path.relpath(self.root / target, link.parent))

    def files(self):
        return {path: path.read_bytes() for path in self.root.rglob("*") if path.is_file()}

    def run(self, config, *options):
        self.file.write_bytes(config if isinstance(config, bytes) else config.encode())
        command = [CONCLAVE, "tune", "--root", self.root, "--config", self.file, *options]
        return subprocess.run(command, capture_output=True, text=True, timeout=60)

    def tune(self, config, *options):
        """The output as JSON. "checks" has the names as keys, and "status" is the exit status."""
        done = self.run(config, "-w", "json", *options)
        result = json.loads(done.stdout or done.stderr.splitlines()[0])
        result["checks"] = {check["check"]: check for check in result.get("checks", [])}
        return result | {"status": done.returncode}
