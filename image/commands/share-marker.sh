#!/bin/bash
# share-marker COMMAND ARGUMENT…: tells the share from a bare mount point. Prints "unknown" if the share fails or hangs.
#   read FILE [prepare]  prints "present" or "absent". With "prepare", a marked folder gets the notebook user's folders.
#   mark FILE            creates the marker, and deletes the cluster's earlier ones.
#   probe FILE           creates a probe, and prints "written" or "unwritable".
#   find FILE…           prints those of the files that exist.
#   clean PREFIX         deletes the probes.
export LC_ALL=C
seen=/run/regent/marker-seen

# While Regent's own storage is unmounted, its mount point has mode 000, which does not stop root.
is_unmounted() { [ "$(stat -L -c %a /shared)" = 0 ]; }

# A lookup also fails while the share reconnects, so only a definite answer means that a file is absent.
look_up() {
  case $(stat -c found -- "$1" 2>&1) in
    found) echo present ;;
    *'No such file or directory' | *'Not a directory') ! is_unmounted && echo absent ;;
    *) return 1 ;;
  esac
}

prepare() {
  [ ! -d /mnt/regent/notebook-dir ] || chpst -u regent:regent ln -sT /mnt/regent/notebook-dir /shared/notebooks
  /usr/lib/regent/users-folder 755 /shared/notebooks /shared/.jupyter
}

user_can_write() { chpst -u regent:regent test -w /shared/; }

# Only a file server denies root what it allows a user. Root cannot mark such a share, but it is no bare mount point.
is_root_squashed() { [ ! -w /shared/ ] && user_can_write; }

# A remount uncovers the mount point for a moment. That is harmless while no save can succeed there.
may_be_remounting() { [ -n "$(find "$seen" -newermt '30 seconds ago')" ] && [ ! -e /shared/notebooks ] && ! user_can_write; }

run() {
  local command=$1 file reading
  shift
  ! is_unmounted || return
  # The notebook user may plant links in the share, so root creates only new files.
  set -o noclobber
  case $command in
    read)
      reading=$(look_up "$1") || reading=unknown
      if [ "$reading" = present ]; then
        : >| "$seen"
        [ -z "${2-}" ] || prepare
      elif is_root_squashed; then
        reading=unknown
        [ -z "${2-}" ] || prepare
      elif may_be_remounting; then
        reading=unknown
      fi
      echo "$reading"
      ;;
    mark)
      mkdir -m 700 "${1%/*}"
      # The probes have shown that this is the share, so Jupyter may use it even without a marker.
      if [ -L "${1%/*}" ] || ! : > "$1"; then
        prepare
        return 1
      fi
      for file in "${1%.*}".*; do [ "$file" = "$1" ] || rm -f -- "$file"; done
      echo written
      ;;
    probe) if : > "$1"; then echo written; else echo unwritable; fi ;;
    find)
      for file; do
        reading=$(look_up "$file") || return
        [ "$reading" = absent ] || echo -n "$file "
      done
      echo
      ;;
    clean) rm -f -- "$1"* && echo removed ;;
  esac
}

# A process that waits for a hanging share cannot always be killed. It is left behind, and its lock keeps others from piling up.
read -r -t 2 answer < <(exec </dev/null 2>/dev/null 9>/run/regent/share-marker && flock -w 2 9 && run "$@") || answer=unknown
echo "$answer"
