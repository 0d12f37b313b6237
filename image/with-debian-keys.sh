#!/bin/sh
# with-debian-keys.sh COMMAND…: runs a build step with a Debian keyring that has the keys of Debian 13. Runs as root and works in $TMPDIR.
# Ubuntu's keyring may be older. mmdebstrap prefers that file to its --keyring option, so the step gets a private mount over it.
set -eu
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if [ ! -e "$keyring" ] || grep -qF '(13/trixie)' "$keyring"; then exec "$@"; fi
extended=$(mktemp)
cat "$keyring" "$(dirname "$0")/debian-13-keys.gpg" >"$extended"
chmod 644 "$extended"
# shellcheck disable=SC2016 # The inner shell expands them.
exec unshare --mount sh -ec 'mount --bind "$1" "$2"; shift 2; exec "$@"' sh "$extended" "$keyring" "$@"
