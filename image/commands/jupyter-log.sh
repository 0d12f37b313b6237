#!/bin/bash
# Prints Jupyter's last exit record (or an empty line), then the end of its log.
grep '"service":"jupyter"' /run/regent/events.jsonl | tail -n 1
echo
tail -n 60 /run/regent/jupyter-log/current
