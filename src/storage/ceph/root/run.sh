#!/bin/sh
# run.sh PROGRAM ARGUMENT…: runs a program of this root with its own loader and libraries, so it needs none of the host's.
root=${0%/*} program=$1 preload=
shift
# A variable would also reach the `mount` that the client runs.
[ "$program" != ceph-fuse ] || preload=$root/lib/preload.so
unset CEPH_ARGS CEPH_CONF CEPH_KEYRING LD_PRELOAD
# The second variable keeps each daemon's allocator from holding 32 MiB per thread.
export OPENSSL_CONF=/dev/null TCMALLOC_MAX_TOTAL_THREAD_CACHE_BYTES=16777216
exec "$root/lib/loader" --inhibit-cache --library-path "$root/lib" --preload "$preload" "$root/bin/$program" "$@"
