#!/bin/bash
# write-report JSON: stores the daemon's report for JupyterLab's status bar. The file's age shows whether the daemon is alive.
umask 022
printf %s "$1" > /run/regent/daemon-report.new && exec mv /run/regent/daemon-report.new /run/regent/daemon-report.json
