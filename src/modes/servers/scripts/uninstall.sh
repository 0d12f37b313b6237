#!/bin/bash
# uninstall.sh FOLDER…: deletes the folders. A disk that is mounted for the storage is emptied. Any other mount below them is an error,
# because it may have the site's data.
set -eu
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
  find "$real" -mindepth 1 "${kept[@]}" -delete
  [ -L "$folder" ] || mountpoint --quiet "$folder" || rmdir --ignore-fail-on-non-empty "$folder"
done
