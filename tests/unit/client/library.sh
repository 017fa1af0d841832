#!/usr/bin/env bash
# library.sh INCLUDE LIBCONCLAVE.so LIBCONCLAVE.a PKGCONFIG: the library as a program's build sees it.
set -uo pipefail
include=$1 shared=$2 static=$3 pkgconfig=$4
failed=0
same() { # WHAT EXPECTED FOUND: nothing more and nothing less
    local difference
    difference=$(diff <(printf '%s\n' "$2") <(printf '%s\n' "$3")) && return
    printf '%s:\n%s\n' "$1" "$difference"
    failed=1
}

# The names in the headers, and the symbols that they stand for.
declared=$(cc -E -P -I "$include" -include conclave/access.h -include conclave/agent.h "$include/conclave/admin.h" | tr '\n' ' ' | sed 's/" *"//g' |
    grep -oE '\bconclave_[a-z_]+(\(|_v[12])' | tr -d '(' | sort -u)
[ "$(printf '%s\n' "$declared" | wc -l)" -gt 50 ] || { echo "the headers declare hardly anything"; failed=1; }
# A function with a sized struct has only its numbered symbol. The private ones are for libconclave-dpdk and Java.
sized=$(printf '%s\n' "$declared" | sed -n 's/_v[12]$//p')
# Compiled programs of 0.8.0 call the symbols of client/library/released.c.
released=(conclave_key_{put,delete}{,_start}_v1)
declared=$(printf '%s\n' "$declared" conclave_private_{open,handles_open,keep_code} "${released[@]}" | grep -vxF "$sized" | sort)
same "declared (<) and exported by the shared library (>)" "$declared" \
    "$(nm -D --defined-only "$shared" | awk '$2 == "T" {sub(/@.*/, "", $3); print $3}' | sort)"
same "declared (<) and seen in the static library (>)" "$declared" \
    "$(nm --extern-only --defined-only "$static" 2> /dev/null | awk 'NF == 3 && $3 != "___asan_globals_registered" {print $3}' | sort)"

[[ $(readelf -d "$shared") == *NODELETE* ]] || { echo "dlclose() would unload the code of running lookups"; failed=1; }

# Each header compiles alone, as C11 and C++11.
for header in "$include"/conclave.h "$include"/conclave/*.h; do
    header=${header#"$include"/}
    for language in "c -std=c11" "c++ -std=c++11"; do
        [ "$language" = "c -std=c11" ] || command -v c++ > /dev/null || continue
        # shellcheck disable=SC2086
        printf '#include <%s>\nint main(void) { return CONCLAVE_OK; }\n' "$header" |
            cc -x $language -Wall -Wextra -Wshadow -Wpedantic -Werror -I "$include" -fsyntax-only - || {
            echo "$header does not compile by itself as ${language%% *}"
            failed=1
        }
    done
done

# The example at the top of conclave.h compiles as it is printed there.
example=$(sed -n '/^\/\/     #include <conclave.h>/,/^\/\/ [^ ]/ {/^\/\/ [^ ]/d; s/^\/\/ \{0,5\}//; p}' \
    "$include/conclave.h")
case $example in
*"int main"*) ;;
*) echo "conclave.h has no example" && failed=1 ;;
esac
printf '%s\n' "$example" |
    cc -x c -std=c11 -Wall -Wextra -Werror -I "$include" -fsyntax-only - || {
    echo "the example at the top of conclave.h does not compile"
    failed=1
}

# A compiled program asks for each symbol in the version that it was linked with.
same "symbols of version CONCLAVE_1" \
    "$(printf '%s\n' "$declared" | grep -E '_v1$|_(lease_holder|node_settings|places)_start$' | grep -vE '_(agent_[a-z]+|call|keys?_[a-z_]+|grant_acquire.*)_v1')" \
    "$(nm -D --defined-only "$shared" | awk '$2 == "T" && sub(/@@CONCLAVE_1$/, "", $3) {print $3}' | sort)"
readelf -d "$shared" | grep -q 'SONAME.*libconclave.so.0\]' || { echo "no soname"; failed=1; }
if readelf -d "$shared" | grep 'NEEDED.*lib\(rte\|isal\|uring\)'; then echo "libconclave needs a library of the server" && failed=1; fi
case $(PKG_CONFIG_PATH=$pkgconfig pkg-config --libs conclave-dpdk) in
*-lconclave-dpdk*-lconclave*) ;;
*) echo "pkg-config does not name both libraries for conclave-dpdk" && failed=1 ;;
esac
exit $failed
