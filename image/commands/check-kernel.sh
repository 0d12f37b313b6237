#!/bin/bash
# Runs a cell in a new kernel.
cd /home/regent || exit 1
exec chpst -u regent:regent env -i HOME=/home/regent LANG=C.UTF-8 PATH=/opt/jupyter/bin:/usr/bin:/bin \
  /usr/lib/regent/expendable /opt/jupyter/bin/python -B /usr/lib/regent/python/regent_kernel_check.py
