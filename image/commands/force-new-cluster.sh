#!/bin/bash
# force-new-cluster [ID]: restarts etcd as the only member of a new cluster, and prints the last revision that it held. etcd's `run` script
# does the work when it finds the request file. ID is the decimal id of the cluster to leave.
leaves=${1:-}
left=/run/regent/left-clusters
request=/run/regent/force-new-cluster
# Tells a later daemon that etcd is down because of this script, which it should then repeat.
unfinished=/run/regent/rebuild-unfinished

. ./etcd-space.sh

# Prints the revision if the member answers a linearizable read.
leads() {
  fields=$(etcdctl --command-timeout=1s get /regent/serves -w fields 2>/dev/null)
  current=$(sed -n 's/^"Revision" : //p' <<< "$fields" | grep .) || return
  cluster=$(sed -n 's/^"ClusterID" : //p' <<< "$fields")
  printf %x "$cluster" > /run/regent/forced-cluster-id
  [ -z "$leaves" ] || [ "$leaves" = "$cluster" ] || echo "$leaves" >> $left
  cat /run/regent/survivor-revision 2>/dev/null || echo "$current"
}

runs() { [[ $(sv status etcd) == run:* ]]; }

await_exit() {
  for _ in {1..200}; do
    if [ ! -e $request ] || [[ $(sv status etcd) == down:* ]]; then return 0; fi
    sleep 0.02
  done
  false
}

# Everything else that starts etcd takes this lock shared. A concurrent or late call changes nothing if the member has already left that
# cluster, or if an earlier recovery still has its quorum: new members may have joined. A first call skips the second check, which takes a
# second without a quorum.
exec 9> /run/regent/rebuilding
if ! flock -n 9 || [ -e /run/regent/survivor-revision ]; then
  flock 9
  if [ ! -e $unfinished ] && grep -qsxF -e "$leaves" $left; then exec cat /run/regent/survivor-revision; fi
  if leads; then
    rm -f $unfinished
    exec sv up etcd
  fi
fi
touch $request $unfinished
trap 'rm -f $request' EXIT

# SIGTERM first: the latest commit index is in memory, and the image of 0.8.0 discards the entries above the one on disk.
sv down etcd
await_exit || { sv kill etcd; await_exit; }
# `once` until it leads: a failed start must not stop the container, which holds the only copy.
sv once etcd
for _ in {1..15}; do
  sleep 0.1
  while ! ss -Hltn 'sport = 2379' | grep -q . && runs; do sleep 0.05; done
  revision=$(leads) && sv up etcd && rm $unfinished && echo "$revision" && exit
  runs || break
done
missing=$(missing_mib)
if [ "$missing" = 0 ]; then echo 'it does not lead'; else echo "its disk is full, and a recovery needs $missing MiB more"; fi >&2
exit 1
