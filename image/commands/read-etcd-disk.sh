#!/bin/bash
# Prints how many MiB a recovery lacks, and then the position of the member's log. The image of 0.8.0 cannot read the log.
. ./etcd-space.sh
missing_mib
cd /usr/lib/regent/python && timeout 8 python3 -BsE -m regent_jupyter.etcd.logs own 2>/dev/null
exit 0
