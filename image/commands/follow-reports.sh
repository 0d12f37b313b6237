#!/bin/bash
# follow-reports PREFIX: streams the supervisor's reports and Jupyter's kernel reports.
# The notebook user can write the latter, so they get a prefix and cannot pass for the supervisor's.
touch /run/regent/events.jsonl
tail -n 0 -F --pid=$$ /run/regent/jupyter/events.jsonl 2>/dev/null | stdbuf -oL cut -b -2000 | sed -u "s/^/$1/" &
exec tail -n 0 -F /run/regent/events.jsonl
