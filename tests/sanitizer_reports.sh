#!/usr/bin/env bash
# sanitizer_reports.sh FOLDER: fails if a sanitizer has written there about memory or undefined behaviour. A test
# does not notice that by itself if it restarts the program, or if the program was about to end.
#
# Leaks and signals are left to each test, because some tests send signals or end a program early.
set -uo pipefail
mapfile -t found < <(grep -rlE 'ERROR: AddressSanitizer: [a-z]|: runtime error: ' "$1")
[ ${#found[@]} != 0 ] || exit 0
head -v -n 60 "${found[@]}"
grep -hE '^SUMMARY|: runtime error: ' "${found[@]}" | sort | uniq -c
exit 1
