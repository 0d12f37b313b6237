#!/bin/bash
# find-missing.sh NAME…: prints each command or absolute path that this host lacks.
for name in "$@"; do
  case $name in
    # A path on a hung mount counts as missing.
    /*) read -rt 10 < <(exec </dev/null 2>/dev/null && [ -e "$name" ] && echo) ;;
    *) type -P -- "$name" >/dev/null ;;
  esac || echo "$name"
done
