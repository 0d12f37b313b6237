#!/bin/bash
# uninstall.sh [--keep-ceph] FOLDER…: deletes the folders. A disk that is mounted for the storage is emptied. Any other mount below them
# is an error, because it may have the site's data. Debian may no longer offer the Ceph that a kept store needs, so that can stay.
set -eu
programs=()
if [ "$1" = --keep-ceph ]; then
  programs=(! -path '*/engines/ceph-*' '(' ! -type d -o -empty ')')
  shift
fi
for folder in "$@"; do
  [ -d "$folder" ] || continue
  real=$(realpath "$folder")
  kept=()
  while read -r target; do
    case $target in
      "$real"/glusterfs | "$real"/glusterfs/brick) kept+=(! -path "$real/glusterfs" ! -path "$target") ;;
      "$real"/ceph) kept+=(! -path "$target") ;;
      "$real"/*)
        echo "cannot delete $folder: $target is still mounted" >&2
        exit 1
        ;;
    esac
  done < <(findmnt --list --noheadings --output TARGET)
  find "$real" -mindepth 1 "${kept[@]}" "${programs[@]}" -delete
  [ -L "$folder" ] || mountpoint --quiet "$folder" || rmdir --ignore-fail-on-non-empty "$folder"
done
