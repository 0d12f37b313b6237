#!/bin/sh
# system.sh OUT.tar host|image: builds Debian 13, as a test host with only Docker and Compose, or as bare as Docker's own base image.
set -eu

target=$1
case $2 in
  host) set -- --include='dbus docker-buildx docker-cli docker-compose docker.io systemd-sysv' ;;
  image) set -- ;;
esac

# The namespaces ensure that an interrupted build leaves no mount and no process.
exec unshare --mount --pid --fork --kill-child --mount-proc \
  mmdebstrap --mode=root --variant=minbase --format=tar "$@" \
  --aptopt='Acquire::Retries "3"' \
  --dpkgopt=force-unsafe-io \
  --dpkgopt='path-exclude=/usr/share/doc/*' \
  --dpkgopt='path-exclude=/usr/share/locale/*' \
  --dpkgopt='path-exclude=/usr/share/man/*' \
  trixie "$target"
