#!/bin/sh
# relock.sh > requirements.txt: resolves JupyterLab and its dependencies for the image's Python anew. Maintainers only.
# relock.sh science > requirements-science.txt: the same for numpy, pandas and matplotlib, beside what requirements.txt has.
# relock.sh widgets > requirements-widgets.txt: the same for ipywidgets.
# relock.sh uv > requirements-uv.txt: the same for uv.
# relock.sh build > requirements-build.txt: the same for the build backend of python/.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
lock=requirements.txt known=/dev/null wanted='jupyterlab>=4.7 cloudpickle'
[ "${1:-}" != science ] || lock=requirements-science.txt known=$here/requirements.txt wanted='numpy<2.6 pandas matplotlib'
[ "${1:-}" != widgets ] || lock=requirements-widgets.txt known=$here/requirements.txt wanted=ipywidgets
[ "${1:-}" != uv ] || lock=requirements-uv.txt wanted=uv
[ "${1:-}" != build ] || lock=requirements-build.txt known=$here/requirements.txt wanted=hatchling
# Standard output may be that file: it is empty by now, but its heading is in the last commit.
git -C "$here" show "HEAD:./$lock" | sed '/^[^#]/,$d'
# No package leaves the image: pip has not stored a copy for the users' packages that depend on it.
kept=$(git -C "$here" show "HEAD:./$lock" | sed -n 's/^\([^#]*\)==.*/\1/p')
resolved=$("$here/resolve.sh" "$known" $wanted $kept)
echo "$resolved" | grep -vE '^(rfc3987-syntax|lark|jupyter-lsp|pip)=='
