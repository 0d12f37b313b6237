#!/bin/bash
# Stores an immutable folder below the installation. It gets its name only once it is complete and on disk.
#   artifact.sh receive FOLDER                          extracts the tar archive on standard input
#   artifact.sh assemble FOLDER MODULES ETCD MANIFEST   turns received sources into a versioned copy
#   artifact.sh publish FOLDER
#   artifact.sh send FOLDER                             prints a NUL byte, then a tar archive
set -euo pipefail
umask 022
folder=$2 partial=$2.partial
case $1 in
  receive)
    rm -rf "$partial"
    mkdir -p "$partial"
    # The store's synchronous writes wait behind a flush of the same disk, and so does every save. So no flush may be large.
    # shellcheck disable=SC2016 # The filter's shell expands the variable.
    SHELL=/bin/sh PARTIAL=$partial split --bytes=16M --filter='cat && sync --file-system "$PARTIAL"' |
      tar --extract --directory "$partial" --no-same-owner --warning=no-timestamp --record-size=256K --read-full-records --ignore-zeros
    ;;
  assemble)
    cp --archive --link "$3/node_modules" "$partial"
    mkdir "$partial/.cache"
    ln --symbolic "$4" "$partial/.cache/bin"
    install "$partial/src/host/versions/launcher.sh" "$partial/regent"
    printf '%s\n' "$5" >"$partial/version.json"
    ;;
  publish)
    sync --file-system "$partial"
    mv --no-target-directory "$partial" "$folder"
    sync "$(dirname "$folder")"
    ;;
  send)
    printf '\0'
    tar --create --record-size=256K --exclude=./.installed --directory "$folder" .
    ;;
esac
