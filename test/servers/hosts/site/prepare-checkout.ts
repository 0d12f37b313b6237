import { join } from 'node:path';
import { command, tryCommand } from '../../../../src/util/process.ts';
import { thisCheckout } from '../test-host.ts';

/** Builds the node image, because a site is offline. `./regent test` does this itself. */
export async function prepareCheckout(): Promise<void> {
  if ((await tryCommand('systemd-nspawn', ['--version'])).exitCode !== 0)
    throw new Error('test hosts need systemd-nspawn. Run: apt-get install systemd-container');
  await command(join(thisCheckout, 'regent'), ['image'], { timeoutMs: 900_000 });
}
