"""Damages a data directory."""
import os
import shutil
import struct

BLOCK = 4096

# The kinds of files, and how each can be damaged. `other` replaces a file by that of another node, and `older` by an
# earlier version.
FILE = ("flip", "zero", "truncate", "delete", "empty", "other", "older")
KINDS = {
    "log, newest file": FILE,
    "log, another file": FILE,
    "log, all files": ("truncate", "delete", "empty", "other", "older"),
    "newest snapshot": FILE,
    "older snapshot": ("flip", "delete", "empty"),
    "both snapshots": ("flip", "delete", "other", "older"),
    "hard-state": FILE,
    "hard-state, both copies": ("flip", "zero"),
    "members": FILE,
    "members, both copies": ("flip", "zero"),
    "whole directory": ("delete", "empty", "other", "older", "copied"),
}
ALL = [(kind, how) for kind, hows in KINDS.items() for how in hows]
# Damage that is visible in the directory. The node must report it even if no data is lost.
VISIBLE = ("truncate", "delete", "empty")


def _read(path):
    with open(path, "rb") as file:
        return file.read()


def _used_blocks(path):
    data = _read(path)
    return [at for at in range(0, len(data), BLOCK) if data[at:at + BLOCK].strip(b"\0")]


def _current_bytes(path):
    """The length of a file, without the parts of older snapshots at its end (storage/wal_format.h)."""
    data, end, newest = _read(path), 0, 0
    while data.startswith(b"CSNP", end):
        sequence, content, chunks = struct.unpack_from("<24xQ24xQI", data, end)
        if sequence <= newest:
            break
        newest = sequence
        end += BLOCK + sum(-(-length // BLOCK) * BLOCK for length in (content, 4 * chunks))
    return end or len(data)


def _newest(directory, names):
    return max(names, key=lambda name: os.stat(os.path.join(directory, name)).st_mtime_ns)


def files_of(kind, directory, rng):
    """The files of this kind."""
    names = sorted(os.listdir(directory))
    log = [name for name in names if name.startswith("wal-")]
    snapshots = [name for name in names if name.startswith("snapshot-") and
                 len(_used_blocks(os.path.join(directory, name))) > 0]
    if kind == "log, all files":
        return log
    if kind == "log, newest file":
        return [_newest(directory, log)]
    if kind == "log, another file":
        return [rng.choice([name for name in log if name != _newest(directory, log)])]
    if kind == "both snapshots":
        return snapshots
    if kind == "newest snapshot":
        return [_newest(directory, snapshots)] if snapshots else []
    if kind == "older snapshot":
        return [name for name in names if name.startswith("snapshot-") and name != _newest(directory, snapshots)]
    return [kind.split(",")[0]]


def _change_blocks(path, how, both, rng):
    blocks = _used_blocks(path) or [0]
    for at in blocks if both else [rng.choice(blocks)]:
        with open(path, "r+b") as file:
            file.seek(at)
            data = bytearray(file.read(BLOCK))
            if how == "zero":
                data = bytes(len(data))
            else: # flip a bit before the zeros at the end
                used = max(len(bytes(data).rstrip(b"\0")), 1)
                data[rng.randrange(used)] ^= 1 << rng.randrange(8)
            file.seek(at)
            file.write(data)


def _replace(path, source, in_place):
    """Writes into the existing file, like `cp`, or replaces the file, like `mv` and `rsync`."""
    if not os.path.exists(source):
        os.unlink(path)
    elif in_place:
        shutil.copyfile(source, path)
    else:
        shutil.copy2(source, path + ".new")
        os.replace(path + ".new", path)


def _damage_directory(directory, how, sources, rng):
    if how == "empty":
        for name in os.listdir(directory):
            os.unlink(os.path.join(directory, name))
        return
    source = directory if how == "copied" else sources.get(how)
    if how != "delete" and rng.random() < 0.5 and how != "copied": # cp backup/* directory/
        for name in os.listdir(source):
            shutil.copy2(os.path.join(source, name), os.path.join(directory, name))
        return
    os.rename(directory, directory + ".gone")
    if how != "delete":
        shutil.copytree(directory + ".gone" if how == "copied" else source, directory)
    shutil.rmtree(directory + ".gone")


def damage(directory, kind, how, sources, rng):
    """Returns a description of what was done. `sources` has the directories for `other` and `older`."""
    if kind == "whole directory":
        _damage_directory(directory, how, sources, rng)
        return f"{how} {directory}"
    files = files_of(kind, directory, rng)
    in_place = rng.random() < 0.5
    for name in files:
        path = os.path.join(directory, name)
        if how in ("flip", "zero"):
            _change_blocks(path, how, "both copies" in kind, rng)
        elif how == "truncate":
            os.truncate(path, rng.randrange(_current_bytes(path)))
        elif how == "empty":
            os.truncate(path, 0)
        elif how == "delete":
            os.unlink(path)
        else:
            _replace(path, os.path.join(sources[how], name), in_place)
    where = " in place" if how in ("other", "older") and in_place else ""
    return f"{how} {' '.join(files) or 'nothing'}{where}"
