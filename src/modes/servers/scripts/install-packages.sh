#!/bin/bash
# install-packages.sh INSTALL ITEM…: installs Debian packages. An item is a name, or a folder whose .deb files to install.
# No service is started or restarted, and the services of new packages are disabled. Run it in its own mount namespace.
set -euo pipefail
shopt -s nullglob
umask 022
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
install=$1
shift
state=$install/installing policy=/usr/sbin/policy-rc.d log=$install/apt.log

list_units() { systemctl list-unit-files --no-legend --type=service,socket "$@" | cut -d ' ' -f 1 | sort; }
list_packages() { dpkg-query --show | cut -f 1 | sort; }

# The output goes to a file, so that a lost connection does not interrupt dpkg.
logged() { "$@" >>"$log" 2>&1 </dev/null 9<&-; }

clean_up() {
  local package unit
  comm -13 "$state/packages" <(list_packages) >"$state/added"
  while read -r package; do dpkg-query --listfiles "$package" || true; done <"$state/added" |
    sed -n 's,.*/\(systemd/system\)/,,p; s,^/etc/init.d/\(.*\),\1.service,p' | sort -u | comm -23 - "$state/units" |
    comm -12 - <(list_units --state=enabled,generated) | while read -r unit; do logged systemctl disable "$unit" || true; done
  cat "$state/added" >>"$install/packages"
  umount "$policy"
  [ -s "$policy" ] || rm "$policy"
}

install_all() {
  # Some packages from outside Debian bypass policy-rc.d and call systemctl.
  local -x SYSTEMD_OFFLINE=1
  local apt=(apt-get -o DPkg::Lock::Timeout=300 -o Acquire::Retries=2 -o Acquire::http::Timeout=20)
  [ -z "$(dpkg --audit)" ] || logged dpkg --configure --pending --force-confold
  # A broken source matters only if a package is then unavailable.
  logged "${apt[@]}" update
  logged "${apt[@]}" install --yes --no-install-recommends --no-remove --allow-downgrades \
    -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold -- "$@"
}

mkdir -p "$install"
exec 9<"$install"
flock 9
packages=()
for item in "$@"; do
  case $item in
    /*)
      # The folders of one engine are named ENGINE-HASH, and their packages replace each other.
      rm -f "${item%-*}"-*/.installed
      packages+=("$item"/*.deb)
      ;;
    *) packages+=("$item") ;;
  esac
done

if [ ${#packages[@]} != 0 ] || [ -d "$state" ]; then
  # After an interruption, the lists from before the first attempt still apply.
  if [ ! -d "$state" ]; then
    mkdir -p "$state.partial"
    list_units >"$state.partial/units"
    list_packages >"$state.partial/packages"
    printf '#!/bin/sh\nexit 101\n' >"$state.partial/policy"
    chmod 755 "$state.partial/policy"
    sync "$state.partial"/*
    mv "$state.partial" "$state"
  fi
  [ -e "$policy" ] || : >"$policy"
  mount --bind "$state/policy" "$policy"
  : >"$log"
  if ! install_all "${packages[@]}"; then
    reason=$(tail -n 8 "$log")
    clean_up
    printf 'apt-get cannot install %s (see %s):\n%s\n' "${packages[*]}" "$log" "$reason" >&2
    exit 1
  fi
  clean_up
  sync --file-system /etc /usr /var
  rm -r "$state"
fi
for item in "$@"; do [[ $item != /* ]] || touch "$item/.installed"; done
