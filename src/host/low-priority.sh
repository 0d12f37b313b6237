#!/bin/sh
# low-priority.sh COMMAND…: becomes the command, with a low share of the CPU and the disk. Its process id and descriptors stay.
#
# Niceness counts only within a cgroup, and a weight only among siblings. So the command gets a scope at the top of the hierarchy, beside
# the slices and the containers' cgroup. Without root or a systemd that answers, it gets only the niceness.
set -eu
increment=$((10 - $(nice)))
set -- nice -n "$((increment > 0 ? increment : 0))" "$@"

if [ -d /run/systemd/system ] && [ "$(id -u)" = 0 ]; then
  scope='--scope --quiet --collect --no-ask-password --slice=-.slice --property=CPUWeight=10 --property=IOWeight=10'
  # Versions with this option may replace $NAME in the command's arguments.
  case $(systemd-run --help 2>/dev/null) in *--expand-environment*) scope="$scope --expand-environment=no" ;; esac
  # The trial comes first, because a failure of systemd-run could not be told from one of the command.
  # shellcheck disable=SC2086 # The options are separate words.
  if timeout --foreground --signal=KILL 3 systemd-run $scope true </dev/null >/dev/null 2>&1; then
    set -- systemd-run $scope --description='Background work of Regent' -- "$@"
  fi
fi
exec "$@"
