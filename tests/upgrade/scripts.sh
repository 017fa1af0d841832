#!/usr/bin/env bash
# Scripts for the released command line get the same output and exit statuses from this one. The release's own
# transcripts stand for them. Those that show the feature level, limits or help are left out, since these may change.
# So are the shell's scripts and the restores, which have upgrade steps in CHANGELOG.md.
#
#   tests/upgrade/scripts.sh BUILD
. "$(dirname "$0")/lib.sh"
build=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.." || exit 1
old=$build/released/$RELEASED.transcripts

needs_released_commit
mkdir -p "$old"
git archive "$RELEASED:tests/cli" | tar x -C "$old"
sed -i '/^# A restore that fails/,/^# The commands that write keys/d; /^# A restore cannot know/,$d' "$old/backup.txt"
for name in backup dev elect force groups guard holders keys lease lock lost queue shared upgrade watch; do
    tests/cli/run.py "$build/client/conclave" "$old/$name.txt" || die "$name.txt of $RELEASED has failed"
done
say "passed"
