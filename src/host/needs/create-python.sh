#!/usr/bin/env bash
# Creates a Python with pip in the cache, whose lock the caller holds. Debian's own Python has no pip. The launcher uses this too.
set -euo pipefail
scratch=${REGENT_CACHE:?}/tmp

# Only root can install python3-venv, but every user can download the wheel of pip that it would use.
create_without_root() {
  python3 -I -m venv --clear --without-pip "$scratch/python"
  cd "$scratch"
  if ! apt-get download python3-pip-whl; then
    # A container often has no package lists, and only root can update those of the system.
    local own_lists=(-o "Dir::State::Lists=$scratch/lists" -o "Dir::Cache=$scratch/lists")
    mkdir -p lists/partial
    apt-get "${own_lists[@]}" update || true
    apt-get "${own_lists[@]}" download python3-pip-whl
  fi
  dpkg-deb --extract python3-pip-whl_*.deb pip
  set -- pip/usr/share/python-wheels/pip-*.whl
  python/bin/python3 -I "$1/pip" install --no-index "$1"
}

! "$REGENT_CACHE/python/bin/python3" -I -m pip --version 2>/dev/null || exit 0
if ! python3 -I -m venv "$scratch/python" >/dev/null 2>&1; then
  if command -v apt-get >/dev/null && [ "$EUID" = 0 ]; then
    "${0%/*}/install-packages.sh" python3-venv
    /usr/bin/python3 -I -m venv --clear "$scratch/python"
  elif command -v apt-get >/dev/null && python3 -I -c 'import venv' 2>/dev/null; then
    create_without_root
  else
    echo 'found no Python with venv' >&2
    exit 1
  fi
fi
rm -rf "$REGENT_CACHE/python"
mv "$scratch/python" "$REGENT_CACHE/python"
