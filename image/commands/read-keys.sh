#!/bin/bash
# Prints the public keys of the host, root and the notebook user. Only root can write to these files.
head -qn 1 /etc/ssh/ssh_host_ed25519_key.pub /root/.ssh/id_ed25519.pub /etc/ssh/ssh_user_regent.pub
