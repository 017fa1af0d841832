#!/usr/bin/env bash
# The ways to get the library and the command line into another project: installed, built without the server's
# dependencies, and as a subproject from a git URL. Each must run examples/first_lock.c.
#
#   tests/packaging/install.sh BUILD
set -euo pipefail
[ -n "${OWN_NETWORK:-}" ] || exec "$(dirname "$0")/../harness/own_network.sh" "$0" "$@"
build=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
. scripts/lib.sh
unset LD_LIBRARY_PATH # meson names the build's library there, which would hide the installed one
source=$PWD work=$(mktemp -d) dev=''
trap '[ -z "$dev" ] || kill $dev; wait; rm -rf "$work"' EXIT
quietly() { "$@" > "$work/log" 2>&1 || die "$*: $(tail -n 20 "$work/log")"; }
cp examples/first_lock.c "$work/example.c"
run_example() { [[ $("$@") =~ ^token\ [0-9]+$ ]] || die "$* did not print its token"; }

headline "everything, installed"
quietly meson install -C "$build" --no-rebuild --destdir "$work/all"
prefix=$work/all$(meson introspect "$build" --buildoptions | jq -r '.[] | select(.name == "prefix").value')
for file in bin/conclave{d,-tools,-gateway,-bench} lib/systemd/system/conclave{,-gateway}.service share/doc/conclave/{docs/README.md,examples/leader.c}; do
    [ -e "$prefix/$file" ] || die "$file is not installed"
done
links=$(cd "$work" && grep -roP --include='*.md' '\]\(\K(?!\w+://)[^)#\s]+(?=[)#])' "$prefix/share/doc/conclave")
while IFS=: read -r page link; do # a link has no space, unlike the parameters of a lambda in C++
    [ -e "$(dirname "$page")/$link" ] || die "$page links to $link, which is not installed"
done <<< "$links"
dangling=$(find "$prefix/share/doc/conclave" -xtype l)
[ -z "$dangling" ] || die "these links lead nowhere: $dangling"
port=$((20000 + RANDOM % 12000))
export CONCLAVE_ENDPOINTS=127.0.0.1:$port
(cd / && exec "$prefix/bin/conclave" dev --nodes 1 --base-port $port > "$work/dev.log" 2>&1) &
dev=$!
# shellcheck disable=SC2016 # for the inner shell
token='echo "token $CONCLAVE_TOKEN"'
run_example "$prefix/bin/conclave" lock backup --wait 30s -- sh -c "$token"

# A repository with the files of this checkout, even if they are not committed.
mkdir "$work/repository"
tar -c ./*.md meson.build meson_options.txt base bindings cli client dataplane docs examples gateway include \
    monitor packaging protocol python scripts security tools |
    tar -x -C "$work/repository"
git -C "$work/repository" init -q -b main
git -C "$work/repository" add .
git -C "$work/repository" -c user.name=test -c user.email=test@example.com commit -q -m all

headline "only the client, where pkg-config knows no library of the server"
mkdir "$work/pc"
for name in jansson libedit libbsd libmd ncurses tinfo; do
    cp "$(pkg-config --variable pcfiledir $name 2> /dev/null)/$name.pc" "$work/pc" 2> /dev/null || true
done
PKG_CONFIG_LIBDIR=$work/pc quietly meson setup "$work/client" "$source" --prefix "$work/small" --libdir lib -Doptimization=0 -Ddebug=false
quietly ninja -C "$work/client" installable
quietly meson install -C "$work/client" --no-rebuild
[ ! -e "$work/small/bin/conclaved" ] || die "the server was built"
libraries=$(ldd "$work"/small/{bin/conclave,lib/libconclave.so})
if grep -E 'rte_|uring|isal|jemalloc' <<< "$libraries"; then die "they need these"; fi
run_example "$work/small/bin/conclave" lock backup -- sh -c "$token"
keys_in_backup() { # FILE
    quietly "$work/small/bin/conclave" snapshot save "$1"
    "$prefix/bin/conclave" snapshot inspect "$1" | grep -oP ' keys=\K\d+'
}
before=$(keys_in_backup "$work/before") # those of the gateway
quietly "$work/small/bin/conclave" put saved 1
[ "$(keys_in_backup "$work/backup")" = $((before + 1)) ] || die "the backup of the small build is of no use"
flags() { PKG_CONFIG_LIBDIR=$work/small/lib/pkgconfig pkg-config --cflags --libs "$@" conclave; }
# shellcheck disable=SC2046 # lists of options
{
    quietly cc "$work/example.c" -o "$work/shared" $(flags)
    quietly cc -static "$work/example.c" -o "$work/static" $(flags --static)
}
run_example env LD_LIBRARY_PATH="$work/small/lib" "$work/shared"
run_example "$work/static"

headline "as a subproject"
mkdir -p "$work/project/subprojects"
cp "$work/example.c" "$work/project"
printf '[wrap-git]\nurl = file://%s\nrevision = main\n' "$work/repository" > "$work/project/subprojects/conclave.wrap"
cat > "$work/project/meson.build" << 'END'
project('other', 'c', default_options: ['c_std=c11', 'b_lto=true'])
executable('example', 'example.c', dependencies: subproject('conclave').get_variable('conclave_dep'))
executable('by_name', 'example.c', dependencies: dependency('conclave'))
END
quietly meson setup "$work/project/build" "$work/project"
quietly ninja -C "$work/project/build"
run_example "$work/project/build/example"

if command -v c++ > /dev/null; then
    headline "C++, with pkg-config and as a subproject"
    cat > "$work/project/example.cpp" << 'END'
#include <conclave.hpp>
int main() {
    auto client = Conclave::Client::open();
    auto lock = client->lock("cpp");
    std::puts(("token " + std::to_string(lock->token())).c_str());
}
END
    # shellcheck disable=SC2046 # a list of options
    quietly c++ -std=c++17 "$work/project/example.cpp" -o "$work/cpp" $(flags)
    run_example env LD_LIBRARY_PATH="$work/small/lib" "$work/cpp"
    cat >> "$work/project/meson.build" << 'END'
add_languages('cpp')
executable('cpp', 'example.cpp', override_options: 'cpp_std=c++17',
  dependencies: subproject('conclave').get_variable('conclave_cpp_dep'))
END
    quietly ninja -C "$work/project/build"
    run_example "$work/project/build/cpp"
fi
say "passed"
