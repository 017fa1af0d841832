# What the scripts for Java share; sourced by them. It changes to the root of the checkout.
# shellcheck shell=bash
set -euo pipefail

skip() {
    echo "SKIPPED: $1"
    exit 77
}

STARTED_IN=$PWD
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
QUICK=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData) # short runs need much less CPU time with these

# Prints the folder of the first JDK that is new enough.
find_jdk() {
    local folder major compiler
    compiler=$(realpath "$(command -v javac || echo /)")
    for folder in "${JAVA_HOME:-}" "${compiler%/bin/javac}" /usr/lib/jvm/* /usr/lib64/jvm/* /opt/java/* \
        "${HOME:-}"/.sdkman/candidates/java/* "${HOME:-}"/.jdks/*; do
        [ -x "$folder/bin/javac" ] && [ -f "$folder/include/jni.h" ] && [ -f "$folder/release" ] || continue
        major=$(sed -n 's/^JAVA_VERSION="\([0-9]*\).*/\1/p' "$folder/release")
        [ "${major:-0}" -ge 25 ] && echo "$folder" && return
    done
    return 1
}
JDK=$(find_jdk) || skip "no JDK 25 or later is installed"

# Prints the path of a jar that only the tests need.
find_jar() { # NAME...
    local name
    for name in "$@"; do [ -f "/usr/share/java/$name.jar" ] && echo "/usr/share/java/$name.jar" && return; done
    return 1
}

is_current() { [ -e "$1" ] && [ -z "$(find -H "${@:2}" -newer "$1" -print -quit)" ]; } # RESULT INPUT...

# compile NAME CLASS-PATH FOLDER...: compiles the sources in the folders into $OUT/NAME, unless that is up to date.
compile() {
    local classes=$OUT/$1 sources
    ! is_current "$classes.stamp" "${@:3}" bindings/java/src/main/java tests/bindings/java/lib.sh || return 0
    rm -rf "$classes" "$classes.stamp"
    touch "$classes.began"
    mapfile -t sources < <(find "${@:3}" -name '*.java')
    "$JDK/bin/javac" "${QUICK[@]/#/-J}" --release 25 -encoding UTF-8 -proc:none -Xlint:all,-path,-try -Werror \
        -cp "$2" -d "$classes" "${sources[@]}" >&2
    mv "$classes.began" "$classes.stamp"
}

# use_build BUILD: builds the client against that build's library, as Maven would, but much sooner. It sets
# BUILD, OUT, the client's class path CLIENT, and the command JAVA. The caller has the lock until it calls end_building.
# shellcheck disable=SC2034 # for the callers
use_build() {
    local native
    BUILD=$(cd "$STARTED_IN" && realpath "${1:?name the folder of a build}")
    command -v "${CC:-cc}" > /dev/null || skip "no C compiler is installed"
    OUT=$BUILD/bindings/java
    CLIENT=$OUT/client native=$OUT/libconclave-jni.so
    JAVA=("$JDK/bin/java" --enable-native-access=ALL-UNNAMED "-Dconclave.library=$native")
    mkdir -p "$OUT"
    exec 9> "$OUT/lock"
    flock 9
    is_current "$native" bindings/java/src/main/c bindings/java/build-native include ||
        CFLAGS='-Wall -Wextra -Wshadow -Wno-unused-parameter -Wno-missing-field-initializers -Werror' \
            bindings/java/build-native "$JDK" "$native" "$OUT/native" "$BUILD/client/libconclave.so"
    compile client '' bindings/java/src/main/java
}
end_building() { exec 9>&-; }

# Fails unless glibc 2.28 has all that the native library needs of it. glibc keeps each old version of a function.
check_old_glibc() { # LIBRARY
    local old='GLIBC_2\.([0-9]|1[0-9]|2[0-8])\b' libc symbol
    libc=$("${CC:-cc}" -print-file-name=libc.so.6)
    ! readelf --version-info "$1" | grep -o 'Name: GLIBC_\S*' | grep -Ev "$old" || return
    for symbol in $(nm --dynamic --undefined-only "$1" | awk '$1 == "U" && $2 !~ /@/ { print $2 }'); do
        nm --dynamic "$libc" | grep -E " $symbol@+$old" > /dev/null || { echo "glibc 2.28 has no $symbol" && return 1; }
    done
    [ "$(readelf --dynamic "$1" | grep -Ec 'NEEDED.*(libpthread.so.0|libdl.so.2)')" = 2 ]
}

print_command() { printf '%q ' "$@" && echo; } # WORD...

# Prints the guide's block of code with this language and number, counted from 1. It fails if there is none.
guide_block() { # LANGUAGE NUMBER
    awk -v start="\`\`\`$1" -v wanted="$2" '/^```$/ { inside = 0 } inside; $0 == start { inside = ++seen == wanted }
        END { exit seen < wanted }' docs/guides/java.md
}

# Writes each example of the guide into a file with the name of its class.
extract_examples() { # FOLDER
    local number code
    rm -rf "$1" && mkdir -p "$1"
    for number in $(seq "$(grep -c '^```java$' docs/guides/java.md)"); do
        code=$(guide_block java "$number")
        echo "$code" > "$1/$(sed -n 's/^public class \(\w*\).*/\1/p' <<< "$code").java"
    done
}
