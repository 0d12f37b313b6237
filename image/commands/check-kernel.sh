#!/bin/bash
# Runs a cell in a new kernel. An image that is based on an earlier release has no such check.
check=/usr/lib/regent/python/regent_kernel_check.py
[ -e "$check" ] || exit 0
cd /home/regent || exit 1
exec chpst -u regent:regent env -i HOME=/home/regent LANG=C.UTF-8 PATH=/opt/jupyter/bin:/usr/bin:/bin \
  /usr/lib/regent/expendable /opt/jupyter/bin/python -B "$check"
