#!/bin/sh
# unpack.sh SUITE PACKAGE,…: unpacks Debian packages into a new directory in $TMPDIR and prints its path. Runs no package scripts.
set -eu
root=$(mktemp -d)
chmod 755 "$root"
# mmdebstrap ignores the host's apt settings. A host that uses a snapshot mirror needs this one.
check_expiry=true
eval "$(apt-config shell check_expiry Acquire::Check-Valid-Until/b)"
unshare --mount --pid --fork --kill-child --mount-proc \
  mmdebstrap --mode=root --variant=extract --format=directory --include="$2" --aptopt="Acquire::Check-Valid-Until \"$check_expiry\"" \
  --aptopt='Acquire::Retries "0"' --aptopt='Acquire::http::Timeout "20"' "$1" "$root" >&2
echo "$root"
