#!/bin/sh
# server.sh NAME ADDRESS ROUTER USER PUBLIC_KEY: runs in a test host's root, and sets it up like a newly installed server.
set -eu
name=$1 address=$2 router=$3 user=$4 key=$5
umask 022

echo "$name" >/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$name" >/etc/hosts
systemd-id128 new >/etc/machine-id
printf '[Match]\nName=eth0\n[Network]\nAddress=%s/24\nGateway=%s\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n' "$address" "$router" \
  >/etc/systemd/network/site.network

useradd --create-home --shell /bin/bash "$user"
echo "$user ALL=(ALL) NOPASSWD: ALL" >"/etc/sudoers.d/$user"
mkdir "/home/$user/.ssh"
echo "$key" >"/home/$user/.ssh/authorized_keys"
chown -R "$user:" "/home/$user"
ssh-keygen -q -t ed25519 -N '' -C "$name" -f /etc/ssh/ssh_host_ed25519_key
printf 'PermitRootLogin no\nPasswordAuthentication no\nHostKey /etc/ssh/ssh_host_ed25519_key\n' >/etc/ssh/sshd_config.d/site.conf

# In a container with only cgroup v1, systemd is not notified of an empty cgroup. It would wait two minutes for a user manager that has
# exited, and so would that user's next login.
mkdir -p /etc/systemd/system/user@.service.d
printf '[Service]\nTimeoutStopSec=500ms\n' >/etc/systemd/system/user@.service.d/site.conf

systemctl --quiet enable ssh.service systemd-networkd.service
systemctl --quiet add-wants multi-user.target network-online.target
