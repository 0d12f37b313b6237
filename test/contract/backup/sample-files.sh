#!/bin/bash
# sample-files.sh create: creates the folder `sample` with awkward files. sample-files.sh list: prints its metadata and hashes.
set -euo pipefail
export LC_ALL=C
if [ "$1" = list ]; then
  {
    find sample ! -type d -printf '%p %y %m %U:%G %T@ %n %s %l\n' -o -printf '%p %y %m %U:%G %T@\n'
    find sample -type f -exec sha256sum {} +
  } | sort | cat -v
  exit
fi
mkdir -p sample/{empty,read-only,.regent}
cd sample
head -c 3000000 /dev/urandom > random.bin
ln random.bin hard-link
for name in 'two words' $'line\nbreak' $'latin1-\xe9' '笔记.ipynb' --help 'back\slash:*' "$(printf 'x%.0s' {1..255})" .regent/kept; do
  echo "$name" > "./$name"
done
touch zero read-only/file
touch -d '2001-02-03 04:05:06.789' zero
echo secret > private
chmod 000 private
chmod 555 read-only
chmod 751 'two words'
truncate -s 5M sparse
mkfifo pipe
ln -s random.bin relative-link
ln -s /etc absolute-link
ln -s ../../missing dangling-link
