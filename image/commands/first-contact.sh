#!/bin/bash
# first-contact keep|stop: creates the shared folders, and keeps or stops Jupyter.
# Not part of later installations, so that hanging storage cannot delay a certificate renewal.
[ ! -d /mnt/regent/notebook-dir ] || chpst -u regent:regent ln -sT /mnt/regent/notebook-dir /shared/notebooks 2>/dev/null || true
/usr/lib/regent/users-folder 755 /shared/notebooks /shared/.jupyter 2>/dev/null || true
[ "$1" = keep ] || sv down jupyter
