#!/usr/bin/env bash
# install.sh BUILD: builds the guide's first program with its CMake project, from a git URL, and runs it
# against the cluster in CONCLAVE_ENDPOINTS.
# shellcheck source=tests/bindings/cpp/lib.sh
. "$(dirname "$0")/lib.sh"
needs "$CXX"
needs cmake
oldest=$(sed -n 's/^cmake_minimum_required(VERSION \(.*\))/\1/p' "$ROOT/CMakeLists.txt")
reason=$(is_new_enough CMake "$(cmake --version | awk 'NR == 1 { print $3 }')" "$oldest") || skip "$reason"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
quietly() { "$@" > "$work/log" 2>&1 || die "$*: $(tail -n 20 "$work/log")"; }

# A repository with the files of this checkout, even if they are not committed.
mkdir "$work/repository" "$work/app"
cd "$ROOT"
git ls-files -z --cached --others --exclude-standard CMakeLists.txt bindings/c bindings/cpp base client include protocol security |
    tar -c --null --ignore-failed-read -T - | tar -x -C "$work/repository"
cd "$work/repository"
git init -q -b main
git add .
git -c user.name=test -c user.email=test@example.com commit -q -m all

cd "$work/app"
guide_block cmake 1 | sed "s|GIT_REPOSITORY URL|GIT_REPOSITORY file://$work/repository|" > CMakeLists.txt
guide_block cpp 1 > app.cpp
# The choices of the other project must not break the library.
quietly cmake -S . -B out -G Ninja -DCMAKE_C_STANDARD=99 -DCMAKE_C_FLAGS='-Wall -Wpedantic -Werror -DNDEBUG' \
    -DCMAKE_CXX_STANDARD=11 -DCMAKE_UNITY_BUILD=ON -DCMAKE_BUILD_TYPE=Debug
quietly ninja -C out
timeout 120 out/app | grep 'saving part 2 with token [1-9]' || die "the program did not get its lock"
[[ $(ldd out/app) != *libconclave* ]] || die "the program does not contain the library"
say "passed"
