#!/usr/bin/env bash
# The public headers compile with the required compilers and with Debian's older one. The library refuses the older one
# with a single error, in each build that needs no download.
set -euo pipefail
cd "$(dirname "$0")/../.."
. scripts/lib.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
OLD=/usr/bin/gcc

printf '#include <%s>\n' conclave.h > "$work/all.h"
(cd include && printf '#include <%s>\n' conclave/*.h) >> "$work/all.h"
# Programs that were compiled by any of these pass the same structs to one library.
cat >> "$work/all.h" << 'END'
#include <assert.h>
static_assert(sizeof(enum conclave_status) == 4 && sizeof(enum conclave_grant_kind) == 4, "");
END
strictly=(-Wall -Wextra -Wshadow -Wpedantic -Werror -Iinclude -fsyntax-only)
for compiler in cc $OLD "$CLANG"; do
    command -v "$compiler" > /dev/null || { echo "SKIPPED: $compiler is not installed"; continue; }
    for standard in c11 c2x c++17; do
        "$compiler" "${strictly[@]}" -std=$standard -x "${standard%??}" "$work/all.h" ||
            die "$compiler does not compile the public headers as $standard"
    done
done
[ ! -x $OLD ] || $OLD "${strictly[@]}" -Ibindings/cpp/include -std=c++17 -x c++ - <<< '#include <conclave.hpp>' ||
    die "$OLD does not compile the C++ client"

if [ ! -x $OLD ] || [ "$($OLD -dumpversion | cut -d. -f1)" -ge 16 ]; then
    echo "SKIPPED: this system has no compiler that is too old"
    exit 0
fi
is_refused() { # COMMAND...
    local said
    ! said=$(CC=$OLD "$@" 2>&1) || die "$1 accepts $OLD"
    [[ $said == *"Conclave needs GCC 16"* ]] || die "$1 does not name the required compiler: $(tail <<< "$said")"
    ! grep -E '\.[ch]:[0-9:]+ error' <<< "$said" | grep -v compiler_check.h || die "$1 has further errors"
}
with_cmake() { cmake -S . -B "$work/cmake" -G Ninja && cmake --build "$work/cmake"; }

is_refused meson setup "$work/meson"
if command -v cmake > /dev/null; then is_refused with_cmake; else echo "SKIPPED: CMake is not installed"; fi
if reason=$(go_fits go.mod); then
    CGO_ENABLED=1 is_refused go build -buildvcs=false ./bindings/go/internal/library
else
    echo "SKIPPED: $reason"
fi
mkdir -p "$work/jdk/include" && touch "$work/jdk/include/jni.h"
is_refused bindings/java/build-native "$work/jdk" "$work/java.so" "$work/java"
