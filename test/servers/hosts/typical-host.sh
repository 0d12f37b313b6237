#!/bin/sh
# Runs in a test host's root. Gives it what users' machines have and containers lack: the mount options of a real boot, a locale with
# translated messages and a decimal comma, a time zone with an offset, and a strict umask.
set -eu
umask 022

cat >/etc/systemd/system/mount-options.service <<UNIT
[Unit]
Description=Apply the mount options of Debian's initramfs
DefaultDependencies=no
Before=sysinit.target

[Service]
Type=oneshot
ExecStart=mount -o remount,bind,nosuid,nodev,noexec /run
ExecStart=mount -o remount,bind,nosuid,nodev /dev/shm

[Install]
WantedBy=sysinit.target
UNIT
systemctl --quiet enable mount-options.service

# systemd passes the locale to services, and PAM passes both settings to SSH sessions and sudo.
printf 'LANG=de_DE.UTF-8\nLANGUAGE=de\n' | tee /etc/locale.conf >/etc/default/locale
echo 'session optional pam_umask.so umask=027' | tee -a /etc/pam.d/common-session >>/etc/pam.d/common-session-noninteractive
# machine.sh reads this for the commands that it runs.
echo 'export LANG=de_DE.UTF-8 LANGUAGE=de; umask 027' >/etc/profile.d/site.sh
ln -sf /usr/share/zoneinfo/Asia/Kathmandu /etc/localtime
