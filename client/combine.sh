#!/usr/bin/env bash
# combine.sh WHOLE.a OUT.a [OTHER.a...]: links WHOLE.a, and what it needs of the others, into one object, in which only
# conclave_* is visible. So the static library exports the same names as the shared one, and internal names
# can't clash with a program's. LD, OBJCOPY and AR name the programs for the target machine.
set -euo pipefail
object=$2.o
# The final link would merge section groups by name, also hidden ones. Clang's sanitizers put each global into a group.
${LD:-ld} -r -d --force-group-allocation --whole-archive "$1" --no-whole-archive "${@:3}" -o "$object"
# objcopy can't hide the names in gcc's intermediate code, so LTO_CC compiles that first.
if [ -n "${LTO_CC:-}" ]; then
    $LTO_CC -r -nostdlib -flto=auto -flinker-output=nolto-rel "$object" -o "$object.native"
    mv "$object.native" "$object"
fi
# With a hidden copy of that flag, AddressSanitizer would register all globals of a program twice.
${OBJCOPY:-objcopy} --wildcard --keep-global-symbol={'conclave_*',___asan_globals_registered} "$object"
rm -f "$2"
${AR:-ar} rcsD "$2" "$object"
rm -f "$object"
