# What the scripts for C++ share; sourced by them.
# shellcheck shell=bash
set -euo pipefail
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
HERE=$ROOT/tests/bindings/cpp
CXX=${CXX:-c++}
LANGUAGE=(-std=c++23 -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Werror
    -I "$ROOT/bindings/cpp/include" -I "$ROOT/include")
# shellcheck source=scripts/lib.sh
. "$ROOT/scripts/lib.sh"

skip() { echo "SKIPPED: $*" && exit 77; }
needs() { command -v "$1" > /dev/null || skip "$1 is not installed"; } # PROGRAM

quickest_variant() { if command -v "clang++$LLVM_SUFFIX" > /dev/null; then echo clang; else echo plain; fi; }

# Sets BUILD, and OUT for the programs.
prepare() { # BUILD [VARIANT]
    needs "$CXX"
    BUILD=$(realpath "$1")
    OUT=$BUILD/bindings/cpp/${2:-plain}
    case ${2:-plain} in
        plain) VARIANT=() ;;
        clang) VARIANT=() CXX=clang++$LLVM_SUFFIX ;;
        asan) VARIANT=(-D_GLIBCXX_ASSERTIONS -g1 '-fsanitize=address,undefined' -fno-sanitize-recover=all) ;;
        optimized) VARIANT=(-O2) ;;
        *) die "there is no variant '$2': use asan, clang, or none" ;;
    esac
    mkdir -p "$OUT"
}

# Builds OUT/NAME, unless it is newer than its sources, the headers and the scripts.
program() ( # NAME SOURCE-OR-OPTION...
    local target=$OUT/$1 inputs=("$ROOT/bindings/cpp/include" "$ROOT/include" "$HERE"/*.sh) word
    for word in "${@:2}"; do [ ! -f "$word" ] || inputs+=("$word" "${word%/*}"/*.hpp); done
    exec 9> "$target.lock"
    flock 9
    if [ -e "$target" ] && [ -z "$(find "${inputs[@]}" -type f -newer "$target" 2> /dev/null)" ]; then return; fi
    "$CXX" "${LANGUAGE[@]}" "${VARIANT[@]}" -o "$target.new" "${@:2}" \
        -pthread -L "$BUILD/client" -Wl,-rpath,"$BUILD/client" -lconclave
    mv "$target.new" "$target"
)

guide_block() { # LANGUAGE NUMBER [GUIDE]: prints that block of the guide
    awk -v fence="\`\`\`$1" -v wanted="$2" '
        /^```/ { inside = $0 == fence && ++count == wanted; next }
        inside' "${3:-$ROOT/docs/guides/cpp.md}"
}

# Prints the programs of a guide as one, which compiles sooner. Its first argument is the number of
# the one to run.
join_guide() { # GUIDE
    local number numbers
    numbers=$(seq "$(grep -c '^```cpp$' "$1")")
    grep '^#include' "$1"
    echo 'int run(int (*main)(), int, char **) { return main(); }'
    echo 'int run(int (*main)(int, char **), int argc, char **argv) { return main(argc, argv); }'
    for number in $numbers; do
        echo "namespace guide$number {" && guide_block cpp "$number" "$1" | grep -v '^#include' && echo "}"
    done
    echo 'int main(int argc, char **argv) {'
    for number in $numbers; do
        echo "    if (std::atoi(argv[1]) == $number) return run(guide$number::main, argc - 1, argv + 1);"
    done
    echo '}'
}
