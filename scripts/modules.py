#!/usr/bin/env python3
"""Checks the layout of the product. Exit status 1 if something breaks the rules below.

A module is a folder. Others may include only its interface: the headers named here. All other
headers are internal. Every module may use base/. Tests and benchmarks may include any header of the
product.
Each folder below bindings/ is a module with the entry "bindings". Generated files don't count.

No build file of the product names a path outside its folder, and no two of its files define a struct of the same
name. In headers, the same holds for unions and enums.

In dataplane/node, only the folder of a protocol names that protocol or its core.
"""
import functools
import posixpath
import re
import subprocess
import sys
from pathlib import Path, PurePosixPath

from rules.exempt import Exempt

ROOT = Path(__file__).resolve().parent.parent
PUBLIC = "include include/conclave"
SOURCES = ("*.c", "*.cc", "*.h", "*.def")


NODE = "dataplane/node/"
PROTOCOLS = ("raft", "bft")  # their folders, and the word that makes a name theirs
NAMES_OF_BOTH = {  # raft.h defines them, but the store and both cores use them
    "raft_entry", "raft_hard_state", "raft_log_end", "RAFT_ENTRY_COMMAND", "RAFT_ENTRY_MEMBERS",
    "RAFT_ENTRY_NOOP", "RAFT_EVENTS_MAX", "RAFT_NODES_MAX"}
MAY_NAME_PROTOCOLS = {
    "open.c",  # chooses the protocol
    "core/options.h",  # has the options by which it does
    "release_probe.c",  # runs before either protocol exists
    "node.h",  # gives tests the Raft core
}


def machine_parts(names: str) -> str:
    return " ".join(f"consensus/machine/{name}" for name in names.split())


def node_parts(names: str) -> str:
    return " ".join(f"dataplane/node/{name}" for name in names.split())


# A top-level folder may include only those before it, so they can't form a circle.
TOP_LEVEL = ("base include protocol security monitor consensus storage dataplane client cli gateway tools bindings "
             "examples fakes bench tests").split()
IN_COMMAND_LINE = ("tools/tune/", "tools/qualify/")  # linked into conclave-tools, so they count as parts of cli
# The build files of these are no part of the product. That of examples/ is only read when tests are built.
NOT_PRODUCT = ("examples", "fakes", "tests")
# These programs must work without a node's code. Folder: the modules of dataplane/ that it may use.
DATAPLANE_LIMITS = {"client": ["dataplane/port"], "gateway": [], "bindings": []}
# Module: (headers that others may include, modules that it may use). It may use only modules above it.
MODULES: dict[str, tuple[str, str]] = {
    "include": ("conclave.h", "include/conclave"),
    "include/conclave": ("leases.h locks.h nodes.h queue.h "
                         "access.h admin.h agent.h call.h dpdk.h election.h groups.h holders.h kept.h keys.h "
                         "proof.h recipes.h trace.h "
                         "watch.h", "include"),
    "base": ("alarm.h base.h clocks.h conclave_random.h duration.h histogram.h log_output.h logging.h "
             "program_path.h published.h standard_files.h thread_limit.h yielding.h", ""),
    "base/settings": ("settings.h variables.h", ""),
    "protocol/wire": ("address.h command_pack.h conclave_wire.h conclave_ops.h feature_levels.h members.h operations.h "
        "path.h operations.def node_report.h number_clock.h wire.h commit.h feed.h byzantine.h "
        "lists.h local_backup.h node_counters.def",
        ""),
    "protocol/names": ("names.h gso.h sender.h", "protocol/wire"),
    "tools/remote": ("byte_array.h grpc.h login.h", "protocol/names"),
    "protocol/registry": ("registry_format.h registry_protocols.h registry_protocols.def registry_warnings.h "
                          "registry_warnings.def", "protocol/wire"),
    "protocol/backup": ("backup_format.h", ""),
    "security": ("acceptor.h authority.h cleanup.h dialer.h gateway_identity.h handshake.h handshake_queue.h "
                 "handshaker.h key_file.h key_text.h libraries.h signer.h renewal.h summary.h tls.h voters.h",
                 "protocol/wire"),
    "monitor/counters": ("descriptions.h", "protocol/wire"),
    "monitor/health": ("health.h", "protocol/wire protocol/registry"),
    "monitor/http": ("http.h", "protocol/wire protocol/names"),
    "monitor/prometheus": ("prometheus.h", ""),
    "monitor/view": ("view.h", "protocol/wire protocol/registry monitor/health"),
    "consensus/containers": ("carve.h index.h codec.h pool.h tree.h wheel.h", "protocol/wire"),
    "consensus/raft": ("raft.h", "protocol/wire"),
    "consensus/bft": ("bft.h", "protocol/wire consensus/containers consensus/raft"),
    "consensus/replica": ("replica.h", "consensus/raft consensus/bft"),
    "consensus/machine": ("machine.h journal.h", "protocol/wire"),
    "consensus/machine/format": ("hash.h records.h snapshot_format.h", "protocol/wire consensus/containers "
                                                                        "consensus/machine"),
    "consensus/machine/state": ("state.h", "protocol/wire consensus/containers consensus/machine "
                                           "consensus/machine/format"),
    "consensus/machine/access": ("access.h", machine_parts("format state")),
    "consensus/machine/locks": ("locks.h", "protocol/wire " + machine_parts("state access")),
    "consensus/machine/keys": ("keys.h", machine_parts("state access locks")),
    "consensus/machine/sessions": ("sessions.h", machine_parts("format state access locks keys")),
    "consensus/machine/snapshot": ("", "protocol/wire consensus/raft "
                                   + machine_parts("format state access locks keys sessions")),
    "consensus/machine/apply": ("", "protocol/wire consensus/raft "
                                + machine_parts("format state access locks keys sessions")),
    "storage": ("store.h disk.h", "protocol/wire consensus/raft"),
    "dataplane/port": ("port.h packet.h counters.h dpdk_eal.h capture_ring.h net_frame.h card_drivers.h",
                       "protocol/wire protocol/names"),
    "dataplane/capture": ("capture.h pcapng.h", "dataplane/port"),
    "dataplane/node/rings": ("rings.h pool.h", "dataplane/port"),
    "dataplane/node/core": ("core.h options.h pacers.h timings.h work_ahead.h",
                            "protocol/wire dataplane/port consensus/replica consensus/machine security"),
    "dataplane/node/edge": ("edge.h", "protocol/wire dataplane/port security " + node_parts("rings core")),
    "dataplane/node/comms": ("comms.h", "protocol/wire dataplane/port " + node_parts("rings core edge")),
    "dataplane/node/persist": ("persist.h write_budget.h",
                               "protocol/wire dataplane/port storage " + node_parts("rings core")),
    "dataplane/node/audit": ("audit.h", "protocol/wire " + node_parts("comms")),
    "dataplane/node/watch": ("watch.h", "protocol/wire consensus/containers consensus/machine " + node_parts("comms")),
    "dataplane/node/snapshot": ("snapshot.h snapshot_protocol.h",
                                "protocol/wire " + node_parts("comms persist")),
    "dataplane/node/serve": ("serve.h serve_protocol.h", "protocol/wire consensus/containers dataplane/port security "
                             + node_parts("core audit watch snapshot")),
    "dataplane/node/reports": ("reports.h member_reports.h scoped_keys.h",
                               "protocol/wire dataplane/port " + node_parts("serve")),
    "dataplane/node/stage": ("stage_consensus.h protocol.h",
                             "storage " + node_parts("core reports")),
    "dataplane/node/raft/io": ("raft_io.h", node_parts("stage")),
    "dataplane/node/raft/trace": ("trace.h", "protocol/wire " + node_parts("edge raft/io")),
    "dataplane/node/raft/members": ("membership.h",
                                    "protocol/wire storage " + node_parts("comms snapshot raft/io")),
    "dataplane/node/raft/snapshot": ("raft_snapshots.h", node_parts("snapshot raft/io")),
    "dataplane/node/raft/serve": ("raft_service.h", "protocol/wire "
                                  + node_parts("snapshot serve raft/trace raft/members raft/snapshot")),
    "dataplane/node/raft": ("raft_protocol.h", node_parts("stage raft/serve")),
    "dataplane/node/bft/io": ("bft_io.h", "protocol/wire " + node_parts("stage")),
    "dataplane/node/bft/order": ("order.h",
                                 "protocol/wire consensus/containers " + node_parts("core bft/io")),
    "dataplane/node/bft/snapshot": ("checkpoint.h", node_parts("snapshot bft/io")),
    "dataplane/node/bft/serve": ("bft_service.h", node_parts("serve bft/order bft/snapshot")),
    "dataplane/node/bft": ("bft_protocol.h", "protocol/wire " + node_parts("stage bft/serve")),
    "dataplane/node": ("node.h release_probe.h",
                       "protocol/wire dataplane/port consensus/machine storage security "
                       + node_parts("rings core edge persist reports stage raft bft")),
    "dataplane/status": ("status_port.h", "protocol/wire protocol/names monitor/counters monitor/health monitor/http "
                                          "monitor/prometheus monitor/view dataplane/node " + node_parts("reports")),
    "dataplane/recovery": ("recovery.h backup_file.h first_number.h",
                           "protocol/wire protocol/backup protocol/registry consensus/machine storage"),
    "dataplane/daemon": ("addresses.h config.h groups.h groups_status.h hold_file.h host_report.h in_use.h "
                         "placement.h secure_mark.h",
                         "protocol/wire protocol/names dataplane/port dataplane/node storage security dataplane/status "
                         "base/settings dataplane/capture monitor/health"),
    "client/engine/common": ("capacity.h clist.h entry.h inlining.h layout.h list.h name.h timers.h types.h",
                             f"{PUBLIC} protocol/wire"),
    "client/engine/requests": ("requests.h", "protocol/wire client/engine/common"),
    "client/engine/locks": ("locks.h", "protocol/wire client/engine/requests"),
    "client/engine/watches": ("watches.h", "protocol/wire client/engine/requests"),
    "client/engine/transfers": ("task.h transfers.h", "protocol/wire client/engine/common client/engine/requests"),
    "client/engine": ("engine.h backup_download.h", "client/engine/common client/engine/locks client/engine/watches "
                                  "client/engine/transfers protocol/wire"),
    "client/announce": ("announce.h", ""),
    "client/library": ("blocking.h gateway_api.h handle.h result_copy.h sized.h transport.h",
                       f"{PUBLIC} protocol/wire protocol/names client/engine client/engine/common client/announce "
                       "security"),
    "client/dpdk": ("", f"{PUBLIC} protocol/wire dataplane/port client/library"),
    "client/agent": ("", f"{PUBLIC} client/engine/common client/library"),
    "client/recipes": ("", f"{PUBLIC} client/engine/common client/library"),
    "cli/base": ("cli.h", PUBLIC),
    "cli/guard": ("hold.h", f"{PUBLIC} client/announce cli/base"),
    "cli/subcommands": ("subcommands.h",
        f"{PUBLIC} protocol/wire protocol/names monitor/counters monitor/health monitor/view protocol/registry "
        "client/announce cli/base cli/guard"),
    "cli/shell": ("shell.h", "cli/base cli/subcommands"),
    "cli/delegated": ("data_subcommands.h dev_options.h host_subcommands.h key_subcommands.h",
                      "cli/base protocol/registry security dataplane/recovery"),
    "tools/tune": ("tune.h", "cli/base cli/delegated protocol/wire dataplane/port dataplane/daemon"),
    "tools/qualify": ("qualify.h", "cli/base protocol/wire security storage dataplane/port dataplane/daemon "
                                 "client/library cli/delegated"),
    "cli/dev": ("dev.h", "protocol/registry security dataplane/daemon cli/delegated"),
    "cli/offline": ("offline.h",
        f"{PUBLIC} cli/base protocol/wire protocol/names security storage dataplane/daemon protocol/registry "
        "dataplane/recovery dataplane/capture cli/delegated cli/dev"),
    "cli/import": ("import.h", "cli/base"),
    "cli": ("", "cli/base cli/subcommands cli/shell cli/delegated tools/tune tools/qualify cli/offline cli/import"),
    "gateway/core/common": ("arrival.h bytes.h metrics.h metrics.def tables.h", "protocol/registry"),
    "gateway/core/shares": ("fair_queue.h share.h", "gateway/core/common"),
    "gateway/serve": ("buffer.h connection.h message.h rest.h rpc.h server.h state.h",
                      "protocol/names security gateway/core/common gateway/core/shares monitor/prometheus"),
    "gateway/core/mirror": ("image.h mirror.h names.h watchers.h work.h",
                       "protocol/wire client/engine gateway/core/common gateway/core/shares"),
    "gateway/core/commit": ("backlog.h batch.h denials.h job.h leases.h plan.h range_set.h renewals.h store.h "
        "key_queues.h upstream.h",
        f"{PUBLIC} protocol/wire client/engine gateway/core/common gateway/core/shares gateway/core/mirror"),
    "gateway/core/follow": ("syncer.h scan.h", "gateway/core/common gateway/core/mirror gateway/core/commit"),
    "gateway/core/registry": ("registry.h",
        "protocol/registry gateway/core/common gateway/core/mirror gateway/core/commit"),
    "gateway/core/cluster": ("cluster.h handles.h",
        f"{PUBLIC} protocol/wire client/library gateway/core/common gateway/core/mirror gateway/core/commit "
        "gateway/core/follow security"),
    "gateway/core/transfer": ("joiner.h donor.h",
        "protocol/names protocol/registry gateway/core/common gateway/serve gateway/core/commit "
        "gateway/core/follow gateway/core/registry gateway/core/cluster"),
    "gateway/core/users": ("password.h users.h",
        f"{PUBLIC} security client/library gateway/core/common gateway/core/cluster"),
    "gateway/core/flow": ("flow.h", "gateway/serve gateway/core/commit"),
    "gateway/etcd": ("etcd.h",
        f"{PUBLIC} protocol/wire protocol/backup client/engine gateway/core/common gateway/serve "
        "gateway/core/mirror gateway/core/commit gateway/core/registry gateway/core/cluster gateway/core/users"),
    "gateway/redis": ("commands.def redis.h",
        "gateway/serve gateway/core/registry gateway/core/cluster gateway/core/users"),
    "gateway/redis/resp": ("numbers.h reader.h reply.h", "gateway/core/common gateway/serve"),
    "gateway/redis/data": ("layout.h message.h pattern.h run.h user_caches.h warnings.h subscriber_count.h watchdog.h",
        "gateway/core/common gateway/core/mirror gateway/core/commit gateway/redis gateway/redis/resp"),
    "gateway/redis/script": ("", "gateway/core/common gateway/redis/resp gateway/redis/data"),
    "gateway/redis/service": ("",
        "gateway/core/common gateway/serve gateway/core/mirror gateway/core/commit gateway/core/cluster "
        "gateway/core/flow gateway/redis gateway/redis/resp gateway/redis/data"),
    "gateway/zookeeper": ("zookeeper.h", "gateway/serve gateway/core/registry gateway/core/cluster gateway/core/users"),
    "gateway/zookeeper/jute": ("jute.h messages.h", "gateway/core/common"),
    "gateway/zookeeper/tree": ("changes.h record.h", "gateway/core/common gateway/core/commit gateway/zookeeper/jute"),
    "gateway/zookeeper/service": ("", "gateway/core/common gateway/serve gateway/core/commit gateway/core/cluster "
                                      "gateway/core/flow gateway/zookeeper gateway/zookeeper/tree"),
    "tools/import/shared": ("console.h differences.h earlier.h key_walk.h report.h room.h scratch.h target.h writer.h",
                              f"{PUBLIC} protocol/wire cli/base gateway/core/common gateway/core/mirror"),
    "tools/import/etcd": ("from_etcd.h", f"{PUBLIC} protocol/wire tools/remote cli/import gateway/core/common "
                                           "tools/import/shared"),
    "gateway/consul": ("consul.h", "gateway/serve gateway/core/cluster gateway/core/users"),
    "gateway/consul/text": ("bodies.h target.h", "gateway/core/common"),
    "gateway/consul/data": ("changes.h formats.h", "gateway/serve gateway/core/commit gateway/consul/text"),
    "gateway/consul/service": ("",
        "gateway/core/common gateway/serve gateway/core/mirror gateway/core/commit gateway/core/cluster "
        "gateway/consul gateway/consul/text gateway/consul/data"),
    "tools/import/zookeeper": ("from_zookeeper.h", "tools/remote cli/import gateway/core/common gateway/zookeeper/jute "
                                                     "gateway/zookeeper/tree tools/import/shared"),
    "tools/import": ("", "tools/import/etcd tools/import/zookeeper"),
    "gateway/program": ("",
        f"{PUBLIC} protocol/names protocol/registry base/settings gateway/core/common gateway/serve "
        "gateway/core/registry gateway/core/cluster gateway/core/transfer gateway/etcd gateway/core/mirror "
        "gateway/redis gateway/redis/data gateway/zookeeper gateway/zookeeper/tree gateway/consul "
        "gateway/consul/data"),
    "bindings": ("", PUBLIC),
    "tools/load": ("", f"{PUBLIC} protocol/wire protocol/names tools/remote dataplane/port"),
}


def entry_of(folder: str) -> str:
    return "bindings" if folder.startswith("bindings/") else folder


@functools.cache
def headers_included(source: str) -> list[str]:
    text = (ROOT / source).read_text(encoding="utf-8")
    found = re.findall(r'^\s*#\s*include\s*(["<][^">]+)[">]', text, re.M)
    return [name[1:] for name in found if name != "<zookeeper/zookeeper.h"]  # ZooKeeper's, and not the gateway's


@functools.cache
def sources_by_name() -> dict[str, list[str]]:
    """Any source file could be included."""
    found: dict[str, list[str]] = {}
    for source in files(*SOURCES):
        found.setdefault(posixpath.basename(source), []).append(source)
    return found


def candidates(include: str) -> list[str]:
    return [h for h in sources_by_name().get(posixpath.basename(include), []) if f"/{h}".endswith(f"/{include}")]


def module_of(source: str, include: str) -> str | None:
    """The module of an included header. The same folder comes first, as for the compiler."""
    folder = str(PurePosixPath(source).parent)
    beside = posixpath.normpath(f"{folder}/{include}")
    if beside in candidates(beside):
        return posixpath.dirname(beside)
    found = candidates(include)
    usable = [h for h in found if str(PurePosixPath(h).parent) in MODULES[entry_of(folder)][1].split()]
    return str(PurePosixPath((usable or found)[0]).parent) if found else None


def trouble(source: str, include: str) -> str | None:
    folder = str(PurePosixPath(source).parent)
    owner = module_of(source, include)
    if owner in (None, folder, "base"):
        return None
    if owner not in MODULES[entry_of(folder)][1].split():
        return f"{source} includes {include}, but {folder} may not use {owner}"
    if PurePosixPath(include).name not in MODULES[owner][0].split():
        return f"{source} includes {include}, which is internal to {owner}"
    if source.endswith(".h") and include == "rings/rings.h":
        return f"{source} includes {include}, which is slow to compile: include it only in .c files"
    return None


def wrong_order() -> list[str]:
    """Modules that may use a later one could form a circle. The public headers count as one module."""
    order = list(MODULES)
    return [f"{module} may use {used}, which is not above it in scripts/modules.py"
            for at, module in enumerate(order) for used in MODULES[module][1].split()
            if used not in order[:at] and used not in PUBLIC.split()]


def top_of(path: str) -> str:
    return "cli" if path.startswith(IN_COMMAND_LINE) else path.split("/")[0]


def upward_includes(source: str) -> list[str]:
    top = top_of(source)
    if top not in TOP_LEVEL:
        return [f"{top} is not among the top-level folders in scripts/modules.py"]
    allowed = set(TOP_LEVEL[:TOP_LEVEL.index(top) + 1])
    found = []
    for include in headers_included(source):
        owners = {top_of(h) for h in candidates(include.replace("../", ""))}
        if owners and not owners & allowed:
            found.append(f"{source} includes {include}, but {top} may not use {min(owners)}")
    return found


def forbidden_dataplane() -> list[str]:
    return [f"{module} must not use {used}: move what it needs to base/ or protocol/"
            for module, (_, uses) in MODULES.items() for used in uses.split()
            if used.startswith("dataplane") and used not in DATAPLANE_LIMITS.get(module.split("/")[0], [used])]


def paths_outside(build_file: str) -> list[str]:
    lines = (ROOT / build_file).read_text(encoding="utf-8").splitlines()
    return [f"{build_file}:{number} names a path outside its folder: use a variable of the folder that has the file"
            for number, line in enumerate(lines, 1)
            if re.search(r"\.\./|[(\[,] *'\.\.'|'\.\.' */", line) and not line.lstrip().startswith("#")]


def twice_defined(sources: list[str]) -> list[str]:
    places: dict[str, list[str]] = {}
    for source in sources:
        code = re.sub(r"//.*|(?s:/\*.*?\*/)", "", (ROOT / source).read_text(encoding="utf-8"))
        kinds = "struct|union|enum" if source.endswith(".h") else "struct"
        for name in set(re.findall(rf"\b(?:{kinds})\s+(?:__attribute__\S+\s+)?(\w+)\s*\{{", code)):
            places.setdefault(name, []).append(source)
    return [f"{' and '.join(found)} each define the type {name}: give one its module's name as a prefix"
            for name, found in sorted(places.items()) if len(found) > 1]


def foreign_names(source: str) -> list[str]:
    """replica.h brings both cores into every part of the node, so includes alone can't tell."""
    path = source.removeprefix(NODE)
    if path in MAY_NAME_PROTOCOLS:
        return []
    text = (ROOT / source).read_text(encoding="utf-8")
    code = re.sub(r'''//.*|(?s:/\*.*?\*/)|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*\'''', "", text)
    return [f"{source} names {name}, which belongs in {NODE}{protocol}/: use a hook or replica.h"
            for name in sorted(set(re.findall(r"\w+", code)) - NAMES_OF_BOTH)
            for protocol in PROTOCOLS
            if protocol in name.lower().split("_") and not path.startswith(f"{protocol}/")]


def files(*patterns: str) -> list[str]:
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", *patterns]
    names = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.split()
    return Exempt(ROOT).covered("generated", [name for name in names if (ROOT / name).is_file()])


def problems() -> list[str]:
    listed = files(*SOURCES)
    product = [f for f in listed if f.split("/")[0] not in (*NOT_PRODUCT, "bench")]
    strangers = sorted({entry_of(posixpath.dirname(f)) for f in product} - set(MODULES))
    found = [f"{folder} is not in scripts/modules.py" for folder in strangers]
    found += wrong_order() + sorted({text for source in listed for text in upward_includes(source)})
    for source in (f for f in product if entry_of(posixpath.dirname(f)) in MODULES):
        found += filter(None, (trouble(source, include) for include in headers_included(source)))
    found += forbidden_dataplane() + twice_defined(product)
    for source in (f for f in product if f.startswith(NODE)):
        found += foreign_names(source)
    for build_file in (f for f in files("*meson.build") if f.split("/")[0] not in NOT_PRODUCT):
        found += paths_outside(build_file)
    return found


def main() -> int:
    found = problems()
    print("\n".join(found), end="\n" if found else "")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
