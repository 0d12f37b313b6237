#!/bin/sh
# Runs in the Docker host's root. These units would act on the test machine's kernel, or start at random times.
exec systemctl --quiet mask timers.target getty.target systemd-binfmt.service systemd-modules-load.service
