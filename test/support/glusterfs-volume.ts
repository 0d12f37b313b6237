/** Writes GlusterFS bricks as the volume of release 0.8.0 did, without glusterd. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../src/util/process.ts';

const brickVolfile = (brick: string, socket: string): string => `volume posix
    type storage/posix
    option directory ${brick}
  end-volume
  volume locks
    type features/locks
    subvolumes posix
  end-volume
  volume brick
    type features/index
    option index-base ${brick}/.glusterfs/indices
    subvolumes locks
  end-volume
  volume server
    type protocol/server
    option transport-type socket
    option transport.address-family unix
    option transport.socket.listen-path ${socket}
    option auth.addr.brick.allow *
    subvolumes brick
  end-volume
`;

/** Runs a shell script in the top folder of the volume, which it creates if necessary. @param down the bricks that miss the changes */
export async function changeVolume(bricks: readonly string[], script: string, down: readonly number[] = []): Promise<void> {
  const scratch = mkdtempSync('/run/regent-test-volume-');
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(scratch, { recursive: true }));
  const up = [...bricks.entries()].filter(([replica]) => !down.includes(replica));
  for (const [replica, brick] of up) {
    mkdirSync(join(brick, '.glusterfs'), { recursive: true });
    writeFileSync(join(scratch, `${replica}.vol`), brickVolfile(brick, join(scratch, `${replica}.sock`)));
  }
  const serve = up.map(([k]) => `glusterfsd -l $PWD/${k}.log -f $PWD/${k}.vol; until [ -S ${k}.sock ]; do sleep 0.02; done`).join('; ');
  const names = bricks.map((_, replica) => `share-client-${replica}`);
  const clients = names.map(
    (name, replica) => `volume ${name}
      type protocol/client
      option transport-type socket
      option transport.address-family unix
      option transport.socket.connect-path ${scratch}/${replica}.sock
      option remote-host localhost
      option remote-subvolume brick
    end-volume`,
  );
  const replicate = `volume share-replicate-0
      type cluster/replicate
      option afr-pending-xattr ${names.join(',')}
      option quorum-type ${bricks.length > 2 ? 'auto' : 'none'}
      option granular-entry-heal on
      subvolumes ${names.join(' ')}
    end-volume`;
  const times = `volume share-utime
      type features/utime
      subvolumes ${bricks.length > 1 ? 'share-replicate-0' : 'share-client-0'}
    end-volume`;
  writeFileSync(join(scratch, 'writer.vol'), [...clients, ...(bricks.length > 1 ? [replicate] : []), times, ''].join('\n'));
  const mount = 'mkdir volume; glusterfs --acl --capability -l $PWD/writer.log -f $PWD/writer.vol $PWD/volume; mountpoint -q volume';
  // The client records a missed write a moment after it, or when the file is closed or synced.
  const whole = `cd ${scratch}; ${serve}; ${mount}; cd volume; ${script}\nsync -f .; sleep 0.2`;
  await command('unshare', ['--pid', '--mount-proc', '--kill-child', 'sh', '-ec', whole]);
}
