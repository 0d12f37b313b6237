# shellcheck shell=sh
# After the share was remounted, container/remount.py sends SIGURG to each shell whose working directory is on the dead mount.
trap 'cd -- "$PWD"' URG
