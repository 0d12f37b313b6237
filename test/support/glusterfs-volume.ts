/** Writes GlusterFS bricks as the volume of release 0.8.0 did, without glusterd. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { serveBrick } from '../../src/storage/glusterfs.ts';
import { command } from '../../src/util/process.ts';

/** Runs a shell script in the top folder of the volume, which it creates if necessary. @param down the bricks that miss the changes */
export async function changeVolume(bricks: readonly string[], script: string, down: readonly number[] = []): Promise<void> {
  const scratch = mkdtempSync('/run/regent-test-volume-');
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(scratch, { recursive: true }));
  for (const [replica, brick] of bricks.entries()) {
    if (down.includes(replica)) continue;
    // `serveBrick` refuses an empty brick.
    for (const name of ['.glusterfs', 'placeholder']) mkdirSync(join(brick, name), { recursive: true });
    stack.use(await serveBrick({ brick, replica, scratch }));
    rmSync(join(brick, 'placeholder'), { recursive: true });
  }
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
  const whole = `cd ${scratch}; ${mount}; cd volume; ${script}\nsync -f .; sleep 0.2`;
  await command('unshare', ['--pid', '--mount-proc', '--kill-child', 'sh', '-ec', whole]);
}
