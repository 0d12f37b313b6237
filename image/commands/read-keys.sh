#!/bin/bash
# Prints the public keys of the host, root and the notebook user.
head -qn 1 /etc/ssh/ssh_host_ed25519_key.pub /root/.ssh/id_ed25519.pub || exit
# In images up to 0.4.0 the last key is in the user's own folder, so that line may hold anything.
head -n 1 /etc/ssh/ssh_user_regent.pub 2>/dev/null || chpst -u regent:regent timeout 2 head -n 1 /home/regent/.ssh/id_ed25519.pub || true
