#!/bin/sh
# customize.sh ROOT WHEELS: what mmdebstrap calls when Debian's packages are installed in ROOT: users, folders, and
# JupyterLab from wheels in a virtual environment of its own, without a network. Files that we write ourselves are not
# here but in rootfs/.
set -eu
root=$1
wheels=$2

# Nothing that identifies a machine or lets anyone in may be in an image.
rm -f "$root"/etc/ssh/ssh_host_* "$root"/etc/ssh/ssh_config.d/20-systemd-ssh-proxy.conf
rm -f "$root"/etc/hostname "$root"/etc/resolv.conf "$root"/etc/machine-id
# Debian's service folders would start things of their own.
rm -rf "$root"/etc/runit "$root"/etc/sv "$root"/etc/service
ln -s /etc/regent/service "$root"/etc/service

chroot "$root" useradd --uid 1000 --create-home --shell /bin/bash regent
# "*" is no password; "!", which useradd leaves, makes an sshd without PAM refuse keys, too.
chroot "$root" usermod --password '*' regent
install -d -m 700 "$root"/root/.ssh
chroot "$root" install -d -m 700 -o regent -g regent /home/regent/.ssh
install -d "$root"/mnt/regent
ln -s /mnt/regent/share "$root"/shared

# WHEELS is a link, which appears when their download has ended. It dangles if the download failed.
echo "progress: base: Debian's packages are installed"
until [ -L "$wheels" ]; do sleep 0.2; done
echo 'progress: base: installing JupyterLab'
mkdir "$root"/tmp/wheels
cp "$wheels"/*.whl "$wheels"/*.txt "$root"/tmp/wheels
# A container's own name has its address before any hosts table names it, and without asking a name server.
sed -i 's/^hosts:.*/hosts: files myhostname dns/' "$root"/etc/nsswitch.conf
chroot "$root" /usr/bin/python3 -m venv --without-pip /opt/jupyter
# --no-deps: the lists are complete, and leave out on purpose what only slows the start (see there). pip stays, for `%pip install`.
chroot "$root" /usr/bin/python3 -B -m zipfile --extract "$(cd "$root" && echo tmp/wheels/uv-*.whl)" /tmp/wheels/uv
install "$root"/tmp/wheels/uv/*.data/scripts/uv "$root"/tmp/wheels/installer
install_wheels() {
  chroot "$root" env -i /tmp/wheels/installer pip install --python /opt/jupyter/bin/python \
    --quiet --no-index --find-links /tmp/wheels --no-deps --no-cache --require-hashes "$@"
}
install_wheels $(cd "$root" && for list in tmp/wheels/*.txt; do echo "-r /$list"; done | grep -vE 'requirements-(widgets|uv|build)')
for name in widgets uv build; do install_wheels --target /opt/$name -r /tmp/wheels/requirements-$name.txt; done
# Every user may write to uv's lock files.
rm -f "$root"/opt/*/.lock "$root"/tmp/uv-*.lock
rm -r "$root"/tmp/wheels

# All locales take 230 MB, mostly for collation tables. Those that share a table with one of these are kept, which is most UTF-8 locales.
# The package is then removed, so that `debian-packages` can install it in full.
locales=$root/usr/lib/locale
mkdir "$locales.kept"
for name in en_US en_CA es_ES fr_CA cs_CZ pl_PL sv_SE tr_TR zh_CN ja_JP ko_KR th_TH; do
  find -L "$locales" -name LC_COLLATE -samefile "$locales/$name.utf8/LC_COLLATE" -printf '%h\0'
done | sort -zu | xargs -0 cp --recursive --dereference --link --target-directory "$locales.kept"
chroot "$root" dpkg --purge locales-all libc-l10n >/dev/null
mv "$locales.kept"/* "$locales"
rmdir "$locales.kept"
chroot "$root" /usr/bin/python3 -B -c 'import locale; locale.setlocale(locale.LC_ALL, "de_DE.UTF-8")'
# These zones count leap seconds, which the system clock does not.
rm -rf "$root"/usr/share/zoneinfo/right

venv=$root/opt/jupyter
# Every 100 MB cost a second when an engine loads the image. What goes: a second copy of JupyterLab's pages, tests, stubs of
# frameworks that are not here, and Perl, which only installing needed.
packages=$(echo "$venv"/lib/python3*/site-packages)
rm -rf "$packages"/jupyterlab/static "$packages"/jupyterlab/galata
find "$packages"/jupyterlab/staging -type f ! -name package.json -delete
rm -rf "$packages"/jedi/third_party/django-stubs
# jupyter-lsp is left out, and pip would report that as an error whenever a user upgrades another dependency of JupyterLab.
sed -i '/^Requires-Dist: jupyter-lsp/d' "$packages"/jupyterlab-[0-9]*.dist-info/METADATA
echo /opt/uv > "$packages"/uv.pth
ln -s /opt/uv/bin/uv /opt/uv/bin/uvx "$root"/usr/local/bin
# The widgets come last for Python and for JupyterLab. Their bundle for the classic Notebook is not needed.
echo /opt/widgets > "$packages"/widgets.pth
install -d "$root"/usr/local/share/jupyter
mv "$root"/opt/widgets/share/jupyter/labextensions "$root"/usr/local/share/jupyter
rm -rf "$root"/opt/widgets/share "$root"/opt/widgets/etc "$root"/opt/widgets/widgetsnbextension/static
# nbconvert looks for its templates in the environment of the Python that runs it, which for a kernel is not this one.
ln -s /opt/jupyter/share/jupyter/nbconvert "$root"/usr/local/share/jupyter
# Git's servers and mail tools are 2 MB each.
for program in git-daemon git-http-backend git-http-fetch git-http-push git-imap-send git-shell scalar; do
  rm -f "$root/usr/lib/git-core/$program" "$root/usr/bin/$program"
done
ln -f "$root"/usr/bin/git "$root"/usr/lib/git-core/git
find "$packages" "$root"/opt/widgets "$root"/usr/lib/python3* \( -name tests -o -name __pycache__ \) -type d -prune -exec rm -rf {} +
chroot "$root" dpkg --purge --force-depends perl perl-modules-5.40 libperl5.40 liberror-perl sysuser-helper >/dev/null 2>&1
echo 'progress: base: compiling the Python files'
# Without compiled files Jupyter's start takes twice as long, and nobody may write them later. "unchecked-hash" spares a
# look at every source and does not mind times that change on the way through tar.
chroot "$root" /opt/jupyter/bin/python -m compileall -q -j 0 -x '/(_vendored|third_party)/' --invalidation-mode unchecked-hash \
  /opt/jupyter/lib /opt/widgets "/$(cd "$root" && echo usr/lib/python3.*)"
# Nothing here becomes another user by a program's mode: sshd and the supervisor are root's, and everything else stays who it is.
find "$root" -xdev -type f -perm /6000 -exec chmod ug-s {} +
rm -rf "$root"/var/cache/debconf "$root"/var/lib/apt/lists "$root"/var/log/* "$root"/etc/*-
# A library that is missing shows here, not in a running cluster.
chroot "$root" /opt/jupyter/bin/python -B -c 'import jupyterlab.labapp, ipykernel.kernelapp, jupyter_server_terminals, nbconvert, ipywidgets'
if ls "$packages"/pandas >/dev/null 2>&1; then
  chroot "$root" /opt/jupyter/bin/python -B -c 'import numpy.testing, pandas.testing, matplotlib; matplotlib.use("agg"); import matplotlib.pyplot'
fi
