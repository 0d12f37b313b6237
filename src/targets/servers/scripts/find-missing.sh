#!/bin/bash
# find-missing.sh NAME…: prints each command or absolute path that this host lacks.
for name in "$@"; do
  case $name in
    /*) [ -e "$name" ] ;;
    *) type -P -- "$name" >/dev/null ;;
  esac || echo "$name"
done
