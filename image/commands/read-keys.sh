#!/bin/bash
# Prints the public keys of the host, root and the notebook user. The user controls the last line, so it may hold anything.
head -qn 1 /etc/ssh/ssh_host_ed25519_key.pub /root/.ssh/id_ed25519.pub || exit
chpst -u regent:regent timeout 2 head -n 1 /home/regent/.ssh/id_ed25519.pub || true
