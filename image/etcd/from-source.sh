#!/bin/sh
# from-source.sh ROOT DIRECTORY: compiles etcd, etcdctl and etcdutl into DIRECTORY from the modules pinned by go.mod and go.sum, with
# the Go that unpack.sh put into ROOT. The modules come from $GOPROXY. A second run resumes from the caches in ROOT.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
export GOROOT="$1/usr/lib/go" GOPATH="$1/gopath" GOCACHE="$1/gocache" GOTOOLCHAIN=local GOWORK=off CGO_ENABLED=0
# The compiler collects its garbage less often, and below it writes no debug information, which the linker would only discard.
export GOGC=400 GOMEMLIMIT=768MiB
go=$GOROOT/bin/go

echo 'progress: downloading the Go modules'
"$go" list -C "$here" -mod=readonly -buildvcs=false -deps tool >"$1/packages"
total=$(wc -l <"$1/packages")
echo "progress: compiling $total Go packages"

# With -v, Go prints the name of each package as it starts on it. Any other line is an error message.
rm -f "$1/compiled"
{
  "$go" build -C "$here" -v -mod=readonly -buildvcs=false -trimpath -gcflags=all=-dwarf=false -ldflags='-s -w' -o "$2/" tool 2>&1 &&
    touch "$1/compiled"
} | {
  count=0
  while IFS= read -r line; do
    if grep -qxF -- "$line" "$1/packages"; then
      count=$((count + 1))
      [ $((count % 50)) != 0 ] || echo "progress: compiling Go package $count of $total"
    else
      printf '%s\n' "$line" >&2
    fi
  done
}
[ -e "$1/compiled" ]
mv "$2/server" "$2/etcd"
