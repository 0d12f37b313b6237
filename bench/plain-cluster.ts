/** The cluster that is made by hand, by plain-cluster.sh: what Regent's `up` and its repairs are measured against. Takes root. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { nodeImage } from '../src/provision/image/image.ts';
import { mountPointsUnder } from '../src/local/mounts.ts';
import { endsHere } from './ends.ts';

const script = join(import.meta.dirname, 'plain-cluster.sh');

/** Its methods return the milliseconds that they took. */
export class PlainCluster implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'regent-plain-'));
  readonly #image = nodeImage();
  readonly #end = endsHere(() => {
    execFileSync('bash', [script, 'down', this.#folder], { stdio: 'ignore' });
    for (const path of mountPointsUnder(this.#folder)) execFileSync('umount', ['--lazy', path]);
    rmSync(this.#folder, { recursive: true });
  });

  /** The engine keeps its images from one `up` to the next; the storage is made anew each time. */
  up(): Promise<number> {
    return this.#do('up', this.#folder, this.#image.path, this.#image.tag);
  }

  /** Kills the container on that agent, and puts another one in its place. */
  replace(agent: 1 | 2 | 3): Promise<number> {
    return this.#do('replace', this.#folder, this.#image.tag, String(agent));
  }

  down(): Promise<number> {
    return this.#do('down', this.#folder);
  }

  [Symbol.dispose](): void {
    this.#end[Symbol.dispose]();
  }

  async #do(...args: readonly string[]): Promise<number> {
    // A signal that came while a program ran is heard now.
    await setImmediate();
    const beganMs = performance.now();
    execFileSync('bash', [script, ...args], { stdio: ['ignore', 'ignore', 'inherit'] });
    return performance.now() - beganMs;
  }
}
