/** The cluster that is made by hand, by plain-cluster.sh: what Regent's `up` and its repairs are measured against. Takes root. */
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { nodeImage } from '../src/provision/image/image.ts';
import { mountPointsUnder } from '../src/targets/local/mounts.ts';
import { endsHere } from './ends.ts';

const script = join(import.meta.dirname, 'plain-cluster.sh');

/** `up` and `down` return the milliseconds that they took. */
export class PlainCluster implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'regent-plain-'));
  readonly #image = nodeImage();
  readonly dockerHost = `unix://${this.#folder}/docker.sock`;
  /** The mounted volume. */
  readonly share = join(this.#folder, 'agent1/share');
  readonly #end = endsHere(() => {
    execFileSync('bash', [script, 'down', this.#folder], { stdio: 'ignore' });
    for (const path of mountPointsUnder(this.#folder)) execFileSync('umount', ['--lazy', path]);
    rmSync(this.#folder, { recursive: true });
  });

  readonly #cgroupParent: string;

  /** @param cgroupParent the control group of its containers; by default Docker's own */
  constructor(cgroupParent = '') {
    this.#cgroupParent = cgroupParent;
  }

  /** Like Regent, it keeps the engine's images and the volume from one `up` to the next. */
  up(): Promise<number> {
    return this.#do('up', this.#folder, this.#image.path, this.#image.tag);
  }

  /** Kills and replaces the container with this address, whose last digit is its agent's number. */
  async replace(address: string): Promise<void> {
    const running = promisify(execFile)('bash', [script, 'replace', this.#folder, this.#image.tag, address.slice(-1)]);
    using _script = endsHere(() => running.child.kill());
    await running;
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
    execFileSync('bash', [script, ...args], {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { ...process.env, CGROUP_PARENT: this.#cgroupParent },
    });
    return performance.now() - beganMs;
  }
}
