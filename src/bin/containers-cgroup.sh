#!/bin/sh
# Usage: containers-cgroup.sh create|destroy NAME
# Manages the parent cgroup of a cluster's containers. Its CPU weight keeps their etcd responsive on a busy host.
set -eu
root=/sys/fs/cgroup
name=${2:?}

create() {
  if [ -e "$root/cgroup.controllers" ]; then
    mkdir -p "$root/$name"
    for group in "$root" "$root/$name"; do echo '+cpu +memory +pids' >"$group/cgroup.subtree_control"; done
    echo 200 >"$root/$name/cpu.weight"
    # Mesos cannot limit swap on version 2. Without this, `mem` is no hard limit and etcd may be swapped.
    [ ! -e "$root/$name/memory.swap.max" ] || echo 0 >"$root/$name/memory.swap.max"
  else
    mkdir -p "$root/cpu/$name"
    echo 2048 >"$root/cpu/$name/cpu.shares"
  fi
}

# Prints the cgroups of all hierarchies, children first.
list_groups() {
  find "$root/$name" "$root"/*/"$name" -depth -type d 2>/dev/null || true
}

destroy() {
  while [ -n "$(list_groups)" ]; do
    list_groups | while read -r group; do
      while read -r pid; do [ "$pid" = 0 ] || kill -KILL "$pid"; done <"$group/cgroup.procs" || true
      [ ! -e "$group/freezer.state" ] || echo THAWED >"$group/freezer.state" || true
      rmdir "$group" || true
    done 2>/dev/null
    sleep 0.1
  done
}

case $1 in
  create) create ;;
  destroy) destroy ;;
  *) exit 2 ;;
esac
