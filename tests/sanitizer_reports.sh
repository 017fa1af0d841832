#!/usr/bin/env bash
# sanitizer_reports.sh FOLDER: fails if a sanitizer has written there about memory or undefined behaviour. A test
# does not notice that by itself if it restarts the program, or if the program was about to end.
#
# Leaks and signals are left to each test, because some tests send signals or end a program early.
set -uo pipefail
names=$(grep -rlE 'ERROR: AddressSanitizer: [a-z]|: runtime error: ' "$1")
case $? in
0) mapfile -t found <<< "$names" ;;
1) exit 0 ;;
*) exit 2 ;; # grep has said what it could not read
esac
head -v -n 60 "${found[@]}"
grep -hE '^SUMMARY|: runtime error: ' "${found[@]}" | sort | uniq -c
exit 1
