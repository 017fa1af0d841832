#!/usr/bin/env bash
# driver.sh BUILD: prints the command that runs the driver of `conclave lock`.
set -euo pipefail
printf '%q ' python3 "$(cd "$(dirname "$0")" && pwd)/driver.py" "$(realpath "$1")/client/conclave"
echo
