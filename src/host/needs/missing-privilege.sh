#!/usr/bin/env bash
# missing-privilege.sh cluster|image: prints what this process lacks to run a local cluster or to build the node image, or nothing.
# It is a script because the launcher asks before it has installed Node.
set -euo pipefail

lacks() {
  echo "$1"
  exit 0
}

[ "$EUID" = 0 ] || lacks root
# The node image's lock files are for one architecture.
[ "$(uname -m)" = x86_64 ] || lacks 'an x86-64 CPU'

effective=0x$(awk '$1 == "CapEff:" { print $2 }' /proc/self/status)
missing=()
((effective >> 21 & 1)) || missing+=(CAP_SYS_ADMIN)
[ "$1" = image ] || ((effective >> 12 & 1)) || missing+=(CAP_NET_ADMIN)
case ${#missing[@]} in
  1) lacks "the capability ${missing[0]}" ;;
  2) lacks "the capabilities ${missing[0]} and ${missing[1]}" ;;
esac

# Seccomp or AppArmor may forbid what the capability allows. A missing unshare (127) is installed later.
unshare --mount -- true 2>/dev/null || [ $? = 127 ] || lacks 'permission to create mount namespaces'
[ "$1" != image ] || exit 0
# The cluster's mounts and cgroups need the host's root. A kernel without user namespaces lacks the file.
! grep -qsvE '^ *0 +0 +4294967295$' /proc/self/uid_map || lacks 'root outside a user namespace'
[ -w /proc/sys/net/ipv4/ip_forward ] || lacks 'a writable /proc/sys'
