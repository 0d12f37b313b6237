# What belongs to the user is in the share, the same in every container; sshd keeps its keys in the container.
if [ "$(id -un)" = regent ]; then
  PATH=/opt/jupyter/bin:$PATH
  if [ -z "${REGENT_WITHOUT_SHARE:-}" ] && { [ "$PWD" = /shared/home ] || [ -d /shared/home ]; }; then
    HOME=/shared/home
    PATH=/shared/home/python/bin:$PATH
  fi
  export HOME PATH
fi
# A terminal that is newer than the image is taken for one that nearly all of them understand.
if [ -n "${TERM:-}" ] && ! infocmp "$TERM" >/dev/null 2>&1; then
  TERM=xterm-256color
  export TERM
fi
