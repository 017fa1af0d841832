#!/usr/bin/env bash
# lint.sh: checks the format of all C++, runs clang-tidy on the client, and builds its reference.
# clang-tidy is slow, so most of its checks need FULL=1.
# shellcheck source=tests/bindings/cpp/lib.sh
. "$(dirname "$0")/lib.sh"
for tool in clang-format "clang-tidy$LLVM_SUFFIX" doxygen; do needs "$tool"; done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$ROOT"

mapfile -t files < <(find bindings/cpp "$HERE" bench/languages/cpp examples -name '*.[ch]pp')
clang-format --dry-run --Werror "${files[@]}"
# The formatter leaves comments alone.
awk 'length > 100 { print FILENAME ":" FNR ": more than 100 columns"; long = 1 }
    FNR == 1001 { print FILENAME ": more than 1,000 lines"; long = 1 }
    END { exit long }' "${files[@]}"

checks='-*,clang-diagnostic-*,bugprone-use-after-move,bugprone-dangling-handle,misc-definitions-in-headers'
[ "${FULL:-}" != 1 ] || checks=''
# The driver instantiates nearly all templates. This also shows that clang compiles them without exceptions.
"clang-tidy$LLVM_SUFFIX" --quiet --config-file=bindings/cpp/.clang-tidy --checks="$checks" "$HERE/driver.cpp" -- \
    "${LANGUAGE[@]}" -fno-exceptions

cd bindings/cpp
{ cat Doxyfile && echo "OUTPUT_DIRECTORY = $work"; } | doxygen -
