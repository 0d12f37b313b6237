# What belongs to the user is in the share, the same in every container; sshd keeps its keys in the container.
if [ "$(id -un)" = regent ] && [ -d /shared/home ]; then
  HOME=/shared/home
  PATH=/shared/home/python/bin:/opt/jupyter/bin:$PATH
  export HOME PATH
fi
# A terminal that is newer than the image is taken for one that nearly all of them understand.
if [ -n "${TERM:-}" ] && ! infocmp "$TERM" >/dev/null 2>&1; then
  TERM=xterm-256color
  export TERM
fi
