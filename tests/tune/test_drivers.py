#!/usr/bin/env python3
"""What `conclave tune` says about the software of a card: test_drivers.py CONCLAVE PRINT_DRIVERS PLUGINS

PLUGINS is the directory of DPDK's drivers. A fake host gets real drivers from there, so the PCI ids are the real ones.
"""
import json
import re
import subprocess
import sys
import unittest
from collections import namedtuple
from pathlib import Path

from host import CARD, DPDK, LIMITS, PCI, ROUTES, XDP
from test_tune import BETTER, BROKEN, PACKET, UNKNOWN, UNUSED, Case, findings

Driver = namedtuple("Driver", "name vendors kernel package firmware firmware_package latency")
TABLE = [Driver(*line.split("\t")[:-1]) for line in subprocess.check_output([sys.argv[2]], text=True).splitlines()]
PLUGINS = Path(sys.argv[3])
SOURCE = Path(__file__).resolve().parents[2]
DROP_INS = "etc/systemd/system/conclave.service.d"
NO_IOMMU_MODE = {"sys/module/vfio/parameters/enable_unsafe_noiommu_mode": "Y"}
NO_IOMMU = NO_IOMMU_MODE | {"sys/kernel/iommu_groups/0/name": "vfio-noiommu"}
AS_ROOT = {"proc/self/status": "CapEff:\t000001ffffffffff"}
ICE_PKG = "lib/firmware/intel/ice/ddp/ice.pkg"
IDS = {
    "sfc": ("0x1924", "0x0b03"),
    "mlx5": ("0x15b3", "0x1017"),
    "mlx4": ("0x15b3", "0x1007"),
    "ice": ("0x8086", "0x1592"),
    "iavf": ("0x8086", "0x1889"),
    "qede": ("0x1077", "0x8070"),
    "cxgbe": ("0x1425", "0x6401"),
}


def library(name):
    return next(PLUGINS.glob(f"librte_net_{name}.so.*"), None)


def with_arguments(arguments):
    return DPDK.replace(CARD, f"{CARD},{arguments}")


def drop_ins(*names):
    return {f"{DROP_INS}/{name}.conf": (SOURCE / f"packaging/systemd/{name}.conf").read_text() for name in names}


class Table(unittest.TestCase):
    def test_manual(self):
        page = (SOURCE / "docs/reference/dpdk-ports.md").read_text()
        lines = page[page.index("| Card | Driver |") :].split("\n\n")[0].splitlines()[2:]
        rows = [[re.findall("`(.*?)`", cell) for cell in line.split("|")[2:7]] for line in lines]
        wanted = []
        for driver in TABLE:
            bound = driver.kernel or ("vfio-pci" if driver.vendors else "")
            packages = "" if driver.name == "mana" else f"{driver.package} {driver.firmware_package}"
            wanted.append([cell.split() for cell in (driver.name, bound, packages, driver.firmware, driver.latency)])
        self.assertEqual(rows, wanted)
        for line in lines:
            self.assertRegex(line.split("|")[7], "^ (run|emulated|read)")

    def test_packages_recommend_each_driver(self):
        cards = re.search("^cards = (.*)", (SOURCE / "packaging/debian/rules").read_text(), re.MULTILINE)[1]
        self.assertCountEqual(cards.split(), [driver.name for driver in TABLE])

    def test_installed_drivers_agree(self):
        installed = [driver for driver in TABLE if library(driver.name)]
        if not installed:
            self.skipTest("DPDK has no driver for a card here")
        for driver in installed:
            with self.subTest(driver=driver.name):
                binary = library(driver.name).read_bytes()
                parts = [json.loads(text) for text in re.findall(b"PMD_INFO_STRING=([^\0]*)", binary)]
                vendors = {f"{ids[0]:#06x}" for part in parts for ids in part.get("pci_ids", [])}
                self.assertEqual(vendors, set(driver.vendors.split()))
                for text in driver.latency.split("=")[0], driver.firmware.replace("*", "2"):
                    self.assertTrue(text.encode() in binary, text)


class Cards(Case):
    def host_with(self, card, files=None, installed=None):
        """The node's card is one for this driver, which is installed unless `installed` names others."""
        ids = dict(zip((f"{PCI}/{CARD}/vendor", f"{PCI}/{CARD}/device"), IDS[card]))
        host = self.new_host(ids | {"usr/keep": "", f"{PLUGINS.relative_to('/')}/keep": ""} | (files or {}))
        for name in [card] if installed is None else installed:
            if not library(name):
                self.skipTest(f"DPDK's driver {name} is not installed")
            (host.root / library(name).relative_to("/")).symlink_to(library(name))
        return host

    def expect(self, result, name, grade, fix):
        self.assertEqual(findings(result), {name: grade})
        self.assertEqual(result["status"] == 15, grade == BROKEN)
        self.assertIn(fix, f"{result['checks'][name]['command']} {result['checks'][name]['advice']}")

    def test_missing_driver(self):
        result = self.host_with("sfc", installed=["ice"]).tune(DPDK)
        self.expect(result, "net.dpdk_driver", BROKEN, "apt-get install librte-net-sfc")
        result = self.host_with("iavf", installed=["ice"]).tune(DPDK)  # ice lists this card too, for another purpose
        self.expect(result, "net.dpdk_driver", BROKEN, "librte-net-iavf")
        self.assertNotIn("librte-net-ice", result["checks"]["net.dpdk_driver"]["command"])
        result = self.host_with("sfc", {f"{PCI}/{CARD}/device": "0x0001"}).tune(DPDK)
        self.expect(result, "net.dpdk_driver", BROKEN, "librte-meta-allpmds")
        self.expect(self.host_with("sfc", UNUSED).tune(XDP), "net.dpdk_driver", BROKEN, "librte-net-af-xdp")
        self.assertEqual(findings(self.host_with("sfc", UNUSED, ["af_xdp"]).tune(XDP)), {})

    def test_driver_outside_the_table(self):
        host = self.host_with("sfc", {f"{PCI}/{CARD}/vendor": "0x1137", f"{PCI}/{CARD}/device": "0x0043"}, ["enic"])
        self.assertEqual(host.tune(DPDK)["checks"]["net.dpdk_driver"]["current"], "enic")

    def test_driver_in_another_place(self):
        host = self.host_with("iavf")
        (host.root / "opt").mkdir()
        (host.root / library("iavf").relative_to("/")).rename(host.root / "opt/librte_net_iavf.so")
        for place in "/opt", "/opt/librte_net_iavf.so":
            self.assertEqual(findings(host.tune(DPDK.replace("-a ", f"-d {place} -a "))), {})

    def test_unreadable_drivers(self):
        path = f"{PLUGINS.relative_to('/')}/librte_net_iavf.so.1"
        for files in {path: b""}, {str(PLUGINS.relative_to("/")): None}, {f"{PCI}/{CARD}/device": "\x1b[2J"}:
            self.assertEqual(findings(self.host_with("iavf", files, []).tune(DPDK)), {"net.dpdk_driver": UNKNOWN})
        cut = self.host_with("iavf", {path: b"PMD_INFO_STRING= {".rjust(4096)}, [])
        self.assertEqual(findings(cut.tune(DPDK)), {"net.dpdk_driver": BROKEN})

    def test_root_without_programs(self):
        result = self.host_with("iavf", {"usr": None}, []).tune(DPDK)
        self.assertEqual(result["checks"]["net.dpdk_driver"]["current"] == "iavf", bool(library("iavf")))

    def test_firmware(self):
        config = with_arguments("rx_low_latency=1")
        host = self.host_with("ice", {ICE_PKG.replace("ice.pkg", "ice-1.3.30.0.pkg"): "x"})
        host.link(ICE_PKG, "gone")
        self.expect(host.tune(config), "net.firmware", BROKEN, "apt-get install firmware-")
        self.expect(host.tune(config.replace(CARD, CARD + ",safe-mode-support=1")), "net.firmware", BETTER, "apt-get")
        serial = ICE_PKG.replace("ice.pkg", "ice-0123456789abcdef.pkg")
        for path in ICE_PKG, serial, ICE_PKG.replace("intel", "updates/intel"):
            self.assertEqual(findings(self.host_with("ice", {path: "x"}).tune(config)), {})
        host, named = self.host_with("ice", {ICE_PKG: "x"}), config.replace(CARD, CARD + ",ddp_pkg_file=/opt/own.pkg")
        self.expect(host.tune(named), "net.firmware", BROKEN, "Correct ddp_pkg_file")
        host.write("opt/own.pkg", "x")
        self.assertEqual(findings(host.tune(named)), {})
        self.expect(self.host_with("qede").tune(DPDK), "net.firmware", BROKEN, "vendor")
        self.assertEqual(findings(self.host_with("qede", {f"{PCI}/{CARD}/device": "0x8090"}).tune(DPDK)), {})

    def test_compressed_firmware(self):
        result = self.host_with("ice", {ICE_PKG + ".zst": "x"}).tune(with_arguments("rx_low_latency=1"))
        if b"archive_read_new" in next(PLUGINS.parents[1].glob("librte_eal.so.*")).read_bytes():
            self.assertEqual(findings(result), {})
        else:
            self.expect(result, "net.firmware", BROKEN, f"zstd -dc /{ICE_PKG}.zst > /{ICE_PKG}")

    def test_latency(self):
        for card, good in ("sfc", "perf_profile=low-latency"), ("cxgbe", "tx_mode_latency=1"):
            host, key = self.host_with(card), good.split("=")[0]
            for config in DPDK, with_arguments(f"{key}=0"), with_arguments(f"x{good}"):
                self.expect(host.tune(config), "net.latency", BETTER, f"-a {CARD},{good}")
            for config in with_arguments(f"a=b,{good}"), with_arguments(good) + "device = 81:00.0\n":
                self.assertEqual(findings(host.tune(config)), {})

    def connectx(self, card, files=None):
        host = self.host_with(card, {f"{PCI}/{CARD}/infiniband_verbs/uverbs0": ""} | (files or {}))
        host.bind(CARD, f"{card}_core")
        host.add_interface(CARD, "tune1", "0x1003")
        return host

    def test_connectx_in_use(self):
        config, route = with_arguments("txqs_min_inline=0"), {"proc/net/route": ROUTES.replace("tune0", "tune1")}
        self.assertEqual(findings(self.connectx("mlx5").tune(config)), {})
        for files in route, route | {f"{PCI}/{CARD}/sriov_numvfs": 2}, {f"{PCI}/{CARD}/net/tune1/upper_bond0": ""}:
            self.expect(self.connectx("mlx5", files).tune(config), "net.shared", BROKEN, "another port")
        self.expect(self.connectx("mlx5", route).tune(config + "take_over = on\n"), "net.shared", BETTER, "another")
        host = self.connectx("mlx5", {f"{PCI}/{CARD}/infiniband_verbs": None})
        self.expect(host.tune(config), "net.modules", BETTER, "modprobe -a mlx5_ib")

    def test_second_port_in_use(self):
        ports = {f"{PCI}/{CARD}/net/tune{n + 1}/dev_port": n for n in (0, 1)}
        host = self.connectx("mlx4", ports | {"proc/net/route": ROUTES.replace("tune0", "tune2")})
        host.add_interface(CARD, "tune2", "0x1003")
        for config in DPDK, with_arguments("port=1"), with_arguments("port=0,port=1"):
            self.expect(host.tune(config), "net.shared", BROKEN, "another port")
        self.assertEqual(findings(host.tune(with_arguments("port=0"))), {})

    def test_mana_stays_with_the_kernel(self):
        result = self.new_host({f"{PCI}/{CARD}/vendor": "0x1414"}).tune(DPDK)
        self.expect(result, "net.driver", BROKEN, f"--bind=mana {CARD}")

    def test_without_iommu(self):
        service, allowed = drop_ins("vfio-pci"), drop_ins("vfio-pci", "vfio-noiommu")
        for files in {}, service, service | AS_ROOT:
            self.expect(self.new_host(NO_IOMMU | files).tune(DPDK), "net.iommu", BROKEN, "vfio-noiommu.conf")
        for files in allowed, AS_ROOT:
            self.expect(self.new_host(NO_IOMMU | files).tune(DPDK), "net.iommu", BETTER, "Turn on the IOMMU")
        for option in "--no-huge", "--iova-mode=va":
            result = self.new_host(NO_IOMMU | allowed).tune(DPDK.replace("-a ", f"{option} -a "))
            self.expect(result, "net.iommu", BROKEN, "remove --no-huge")
        node = {"proc/77/limits": LIMITS, "proc/77/cgroup": "0::/", "proc/77/status": "CapEff:\t0"}
        self.expect(self.new_host(NO_IOMMU | node).tune(DPDK, "--pid", "77"), "net.iommu", BETTER, "Turn on")

    def test_iommu_in_the_unsafe_mode(self):
        host = self.new_host(NO_IOMMU_MODE)
        self.expect(host.tune(DPDK), "net.iommu", BROKEN, "--iova-mode=va")
        self.assertEqual(findings(host.tune(DPDK.replace("-a ", "--iova-mode va -a "))), {})

    def test_drop_ins(self):
        for name, config in ("vfio-pci", DPDK), ("af_xdp", XDP), ("af_packet", PACKET):
            commented = {f"{DROP_INS}/old.conf": "# PrivateDevices=no\n;RestrictAddressFamilies=AF_XDP AF_PACKET"}
            self.expect(self.new_host(UNUSED | commented).tune(config), "net.drop_in", BROKEN, f"/{name}.conf")
            self.assertEqual(findings(self.new_host(UNUSED | drop_ins(name)).tune(config)), {})
        host = self.connectx("mlx4")
        host.link("etc/systemd/system/multi-user.target.wants/conclave.service", "lib/conclave.service")
        self.expect(host.tune(DPDK), "net.drop_in", BROKEN, "/mlx5.conf")
        host.write(f"{DROP_INS}/own.conf", b"\0")
        self.assertEqual(findings(host.tune(DPDK)), {"net.drop_in": UNKNOWN})
        host.write(f"{DROP_INS}/own.conf", "[Service]\r\nPrivateDevices = false\r\n")
        self.assertEqual(findings(host.tune(DPDK)), {})
        own_unit = {f"{DROP_INS}/empty.conf": "", "etc/systemd/system/conclave.service": ""}
        self.assertEqual(findings(self.new_host(own_unit).tune(DPDK)), {})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], defaultTest=["Table", "Cards"])
