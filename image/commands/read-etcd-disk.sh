#!/bin/bash
# Prints how many MiB a recovery lacks, and then the position of the member's log. An image of an earlier release cannot read the log.
. ./etcd-space.sh
missing_mib
cd /usr/lib/regent/python && timeout 8 python3 -BSE -m regent_jupyter.etcd.logs own 2>/dev/null
exit 0
