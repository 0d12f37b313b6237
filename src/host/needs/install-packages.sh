#!/usr/bin/env bash
# install-packages.sh PACKAGE…: installs Debian packages without starting or enabling their services. The caller holds the cache's lock.
set -euo pipefail
trap 'exit 130' INT
trap 'exit 143' TERM
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l INSTALLED_BY_REGENT=1

scratch=${REGENT_CACHE:?}/tmp
options=(-o Acquire::Retries=0 -o Acquire::http::Timeout=20)
# Debian enables these on installation. A cluster runs its own instances, so they must not start at boot.
service_units=(containerd.service docker.service docker.socket prometheus.service
  nginx.service rsync.service postgresql.service)
policy=/usr/sbin/policy-rc.d

unit_exists() { [ -n "$(systemctl list-unit-files --no-legend "$1" 2>/dev/null)" ]; }
available() { [[ $(apt-cache show "$1" 2>/dev/null) == *Package:* ]]; }

# Debian starts a service as it installs it, unless policy-rc.d forbids that. Ours is mounted over the machine's in a mount namespace.
# Without the privilege for that, the machine's policy applies if it has one.
without_services() { # COMMAND…
  if unshare --mount -- true 2>/dev/null; then
    [ -e "$policy" ] || : >"$policy"
    # shellcheck disable=SC2016
    unshare --mount -- sh -c 'mount --bind "$0" "$1" && shift && exec "$@"' "$scratch/policy-rc.d" "$policy" "$@"
  else
    [ -s "$policy" ] || cp -p "$scratch/policy-rc.d" "$policy"
    "$@"
  fi
}

# A unit that existed before the installation belongs to the user and keeps its state.
clean_up() {
  if [ ! -s "$policy" ] || cmp -s "$policy" "$scratch/policy-rc.d"; then rm -f "$policy"; fi
  for unit in "${absent_units[@]}"; do
    ! unit_exists "$unit" || systemctl --quiet disable "$unit" || echo "warning: could not disable $unit"
  done
}

# If a kill leaves this policy behind, it forbids nothing to other installations.
cat >"$scratch/policy-rc.d" <<'END'
#!/bin/sh
[ -z "$INSTALLED_BY_REGENT" ] || exit 101
END
chmod 755 "$scratch/policy-rc.d"
absent_units=()
for unit in "${service_units[@]}"; do unit_exists "$unit" || absent_units+=("$unit"); done
# A failed or interrupted installation may already have enabled some.
trap clean_up EXIT

# An installation that was interrupted is finished first.
[ -z "$(dpkg --audit 2>/dev/null)" ] || without_services dpkg --configure --pending --force-confold
# One broken source among several is no reason to stop.
[ -e "$scratch/apt-updated" ] || apt-get "${options[@]}" update || true

# Docker's own packages conflict with the distribution's.
uses_docker_ce=false
if [[ $(dpkg-query --show --showformat='${Status}\n' docker-ce-cli containerd.io 2>/dev/null) == *' installed'* ]] &&
  available docker-ce; then
  uses_docker_ce=true
fi
packages=()
for package in "$@"; do
  # Before Debian 13 these two programs are part of larger packages.
  case $package in
    docker-cli) available docker-cli || package=docker.io ;;
    promtool) available promtool || package=prometheus ;;
  esac
  case $uses_docker_ce:$package in
    true:docker.io | true:docker-cli) package=docker-ce ;;
    true:containerd | true:runc) package=containerd.io ;;
  esac
  packages+=("$package")
done
without_services apt-get "${options[@]}" install --yes --no-install-recommends --no-remove -o Dpkg::Use-Pty=0 \
  -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=300 -- "${packages[@]}"
: >"$scratch/apt-updated"
