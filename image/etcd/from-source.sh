#!/bin/sh
# from-source.sh DIRECTORY: compiles etcd, etcdctl and etcdutl into DIRECTORY from the modules pinned by go.mod and go.sum.
# Runs as root and works in $TMPDIR.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$("$here/unpack.sh" forky golang-go)
export GOROOT="$root/usr/lib/go" GOPATH="$root/gopath" GOCACHE="$root/gocache" GOTOOLCHAIN=local GOWORK=off CGO_ENABLED=0
"$GOROOT/bin/go" build -C "$here" -mod=readonly -buildvcs=false -trimpath -ldflags='-s -w' -o "$1/" tool
mv "$1/server" "$1/etcd"
