# Gives a root the compiler and the Python that users bring; sourced by tests/systems/run. Debian's are too old.
# shellcheck shell=bash
GCC_MAJOR=16

from_conda() { # ROOT FOLDER PACKAGE...
    rm -rf "${1:?}$2"
    micromamba create --yes --quiet --prefix "$1$2" --relocate-prefix "$2" --always-copy --override-channels \
        --channel conda-forge "${@:3}"
}

# The compiler then builds for Debian's libraries, and not for the copy of glibc that comes with it.
install_gcc() { # ROOT
    local name target=x86_64-conda-linux-gnu
    from_conda "$1" /opt/gcc {gcc,gxx}_impl_linux-64=$GCC_MAJOR
    rm "$1"/opt/gcc/lib/gcc/$target/*/specs # it would make all programs look for libraries in /opt/gcc
    for name in cc gcc c++ g++; do
        printf '#!/bin/sh\nexec /opt/gcc/bin/%s --sysroot=/ "$@"\n' "$target-$name" | install /dev/stdin "$1/usr/local/bin/$name"
    done
    for name in gcc-ar gcc-nm gcc-ranlib; do ln -sf "/opt/gcc/bin/$target-$name" "$1/usr/local/bin/$name"; done
    ln -sf /opt/gcc/lib/{libstdc++.so.6,libgcc_s.so.1} "$1/usr/local/lib"
    chroot "$1" ldconfig
}

install_toolchain() { # ROOT
    local wanted python
    python=$(sed -n 's/^requires-python = ">=\(.*\)"/\1/p' pyproject.toml)
    wanted="GCC $GCC_MAJOR and Python $python"
    [ "$(cat "$1/opt/toolchain" 2> /dev/null)" != "$wanted" ] || return 0
    command -v micromamba > /dev/null || die "these tests take $wanted from conda-forge: install micromamba"
    say "installing $wanted in $1"
    install_gcc "$1"
    from_conda "$1" /opt/python "python=$python"
    ln -sf /opt/python/bin/python3 "$1/usr/local/bin"
    echo "$wanted" > "$1/opt/toolchain"
}
