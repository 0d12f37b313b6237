#!/bin/sh
# plain.sh IMAGE WORK TOKEN: runs the unpacked image's JupyterLab and sshd without Regent's configuration, with their files in WORK,
# until its input ends. WORK/home/ssh/id is the key to log in with. As on the share, %pip installs into a virtual
# environment above the image's.
set -eu
[ $$ = 1 ] || exec unshare --mount --pid --fork --kill-child sh "$0" "$@"
mount --bind -o ro "$1" "$1"
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
install -d -o 1000 -g 1000 "$2/home" "$2/tmp"
mount --bind "$2/home" "$1/home/regent"
mount --bind "$2/tmp" "$1/tmp"
for folder in opt/jupyter/etc/jupyter etc/ipython etc/profile.d run; do mount -t tmpfs -o mode=755 empty "$1/$folder"; done
mkdir "$1/run/sshd" "$2/home/ssh"
for key in host id; do ssh-keygen -q -t ed25519 -N '' -f "$2/home/ssh/$key"; done
echo "127.0.0.1 $(cat "$2/home/ssh/host.pub")" > "$2/home/ssh/known_hosts"
env -i PATH=/usr/sbin:/usr/bin chroot "$1" /usr/sbin/sshd -f /dev/null -h /home/regent/ssh/host -o ListenAddress=127.0.0.1 -o StrictModes=no \
  -o AuthorizedKeysFile=/home/regent/ssh/id.pub -o 'Subsystem=sftp /usr/lib/openssh/sftp-server'
env -i HOME=/home/regent LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin JUPYTER_PATH=/home/regent TOKEN="$3" \
  chroot --userspec=1000:1000 "$1" sh -e <<'PLAIN' &
cd
python3 -m venv --without-pip python
echo /opt/jupyter/lib/python3.*/site-packages > "$(echo python/lib/python3.*)/site-packages/image.pth"
mkdir -p notebooks kernels/python3
echo '{"argv": ["/home/regent/python/bin/python", "-m", "ipykernel_launcher", "-f", "{connection_file}"], "language": "python"}' \
  > kernels/python3/kernel.json
exec /opt/jupyter/bin/jupyter lab --no-browser --ip=127.0.0.1 --port=8888 --IdentityProvider.token="$TOKEN" \
  --ServerApp.jpserver_extensions=jupyter_server_terminals=True notebooks 2> jupyter.log
PLAIN
cat > /dev/null
