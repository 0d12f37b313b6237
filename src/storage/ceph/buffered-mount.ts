/** Fills a share that no container uses yet. */
import { join } from 'node:path';
import { configFile, spaceFile, type CephHost } from './host.ts';

/**
 * A command that mounts the share at `folder`, and runs the command that follows it. Run it in mount and PID namespaces of its own.
 *
 * The share's usual client waits for the disks at each write, and keeps each new file's mode and times until another host asks for them.
 * This one buffers its writes, and hands everything over before it exits. It may not report a failed write, so compare the files
 * afterwards.
 */
export function withBufferedMount(host: CephHost, folder: string): readonly string[] {
  const script = `
    run=$1 conf=$2 space=$3; shift 3
    mkdir -p "$0"
    REGENT_SPACE=$space "$run" ceph-fuse -f --conf="$conf" --id=share --admin_socket= --client_oc=true -o nosuid,nodev "$0" >"$0.log" 2>&1 &
    until mountpoint -q "$0"; do
      kill -0 $! 2>/dev/null || { echo "cannot mount CephFS: $(tail -n 1 "$0.log")" >&2; exit 1; }
      sleep 0.05
    done
    "$@"; status=$?
    kill $! && wait $!
    exit $status`;
  return ['sh', '-c', script, folder, join(host.folders.programs, 'run.sh'), configFile(host), spaceFile(host)];
}
