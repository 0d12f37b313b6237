#!/bin/bash
# jupyter-service up|status: runs that `sv` command once the cleanup after an exited Jupyter is complete.
# Kernels may still run during the cleanup, and its last step would cancel an earlier `sv up`.
is_exiting() {
  local status pid
  status=$(sv status jupyter)
  case $status in
    finish:*) true ;;
    # runit briefly reports an exited process as running.
    run:*) pid=${status#*pid } && ! grep -qs '^State:.[^ZX]' "/proc/${pid%%)*}/status" ;;
    *) false ;;
  esac
}
while is_exiting; do sleep 0.02; done
sv "$1" jupyter
