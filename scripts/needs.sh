# Finds out what a system without Debian's packages lacks; sourced by scripts/setup.
# shellcheck shell=bash

# Prints what a Debian package provides, as KIND:NAME. Prints nothing for a package that is not listed.
provided_by() { # PACKAGE
    case $1 in
    build-essential) echo program:c++ program:objcopy ;;
    ninja-build) echo program:ninja ;;
    iproute2) echo program:ip ;;
    iputils-ping) echo program:ping ;;
    procps) echo program:ps ;;
    util-linux) echo program:unshare program:setpriv ;;
    e2fsprogs) echo program:mkfs.ext4 ;;
    xfsprogs) echo program:mkfs.xfs ;;
    btrfs-progs) echo program:mkfs.btrfs ;;
    xz-utils) echo program:xz ;;
    nftables) echo program:nft ;;
    ethtool) echo optional-program:ethtool ;;
    prometheus) echo program:prometheus program:promtool ;;
    etcd-client) echo optional-program:etcdctl ;;
    redis-tools) echo optional-program:redis-cli optional-program:redis-check-rdb ;;
    default-jdk-headless) echo optional-program:javac ;;
    tshark) echo optional-program:tshark optional-program:dumpcap ;;
    lua-check) echo program:luacheck ;;
    maven) echo optional-program:mvn ;;
    checkstyle) echo optional-program:checkstyle ;;
    clang-tidy-* | doxygen) echo "optional-program:$1" ;;
    libgtest-dev) echo optional-header:gtest/gtest_prod.h ;;
    libhttp-parser-dev) echo optional-header:http_parser.h ;;
    lld-*) echo "program:ld.$1" ;;
    llvm-*) echo "program:llvm-symbolizer$LLVM_SUFFIX" ;;
    meson | pkg-config | jq | "$CLANG" | clang-format | cppcheck | valgrind | shellcheck | mount | spin | gcovr | \
        git | openssl | debootstrap | rsync | curl | chromium) echo "program:$1" ;;
    dpdk | libdpdk-dev) echo 'library:libdpdk>=22.11' ;;
    liburing-dev) echo 'library:liburing>=2.3' ;;
    libssl-dev) echo 'library:openssl>=3' ;;
    libjemalloc-dev | libnuma-dev | libinih-dev | libjansson-dev | libcmocka-dev | libbenchmark-dev) sed 's/^lib\(.*\)-dev$/library:\1/' <<< "$1" ;;
    libisal-dev | libxxhash-dev | libsystemd-dev | libedit-dev | libseccomp-dev | libxdp-dev | libbpf-dev | \
        libmicrohttpd-dev | libnghttp2-dev | libprotobuf-c-dev) echo "library:${1%-dev}" ;;
    libglib2.0-dev) echo library:glib-2.0 ;;
    libevent-dev) echo library:libevent_core ;;
    liblua5.1-0-dev) echo library:lua5.1 ;;
    zlib1g-dev) echo library:zlib ;;
    protobuf-c-compiler) echo program:protoc-c ;;
    libllhttp-dev | node-llhttp) echo optional-header:llhttp.h ;;
    libhiredis-dev) echo optional-header:hiredis/hiredis.h ;;
    libzookeeper-st-dev) echo optional-header:zookeeper/zookeeper.h ;;
    libipsec-mb-dev) echo optional-header:intel-ipsec-mb.h ;;
    python3-*) echo "module:${1#python3-}" ;;
    esac
}

is_present() { # KIND NAME
    case $1 in
    program | optional-program) PATH=$PATH:/usr/sbin:/sbin command -v "$2" ;;
    library) pkg-config --exists "${2/>=/ >= }" ;;
    optional-header) cc -E -x c - <<< "#include <$2>" ;;
    module) /usr/bin/python3 -c "import $2" ;;
    esac > /dev/null 2>&1
}

describe_need() { # KIND NAME
    case $1 in
    program) echo "the program $2" ;;
    library) echo "the library that pkg-config calls ${2/>=/ >= }" ;;
    optional-program) echo "optional: the program $2" ;;
    optional-header) echo "optional: the header $2" ;;
    module) echo "the Python module $2" ;;
    esac
}

# Lists what is missing of these packages. Fails if one of them is required.
report_needs() { # PACKAGE...
    local package need needs unknown='' status=0
    local -A seen=()
    for package in "$@"; do
        needs=$(provided_by "$package")
        [ -n "$needs" ] || unknown+=" $package"
        for need in $needs; do
            [ -z "${seen[$need]:-}" ] || continue
            seen[$need]=yes
            ! is_present "${need%%:*}" "${need#*:}" || continue
            say "missing: $(describe_need "${need%%:*}" "${need#*:}") (in Debian: $package)"
            [[ $need == optional-* ]] || status=1
        done
    done
    [ -z "$unknown" ] || say "not checked: the equivalents of Debian's$unknown"
    return $status
}
