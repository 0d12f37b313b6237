/** The baseline for Regent's `up` and repairs: a cluster that plain-cluster.sh sets up. Needs root. */
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { nodeImage } from '../src/host/image/image.ts';
import { mountPointsUnder } from '../src/modes/local/host/mounts.ts';
import { deferCleanup } from './cleanup.ts';

const script = join(import.meta.dirname, 'plain-cluster.sh');

/** `up` and `down` return the milliseconds that they took. */
export class PlainCluster implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'regent-plain-'));
  readonly #image = nodeImage();
  readonly dockerHost = `unix://${this.#folder}/docker.sock`;
  /** The mounted volume. */
  readonly share = join(this.#folder, 'agent1/share');
  readonly #cleanup = deferCleanup(() => {
    execFileSync('bash', [script, 'down', this.#folder], { stdio: 'ignore' });
    for (const path of mountPointsUnder(this.#folder)) execFileSync('umount', ['--lazy', path]);
    rmSync(this.#folder, { recursive: true });
  });

  readonly #cgroupParent: string;

  /** @param cgroupParent the control group of the containers. Default: Docker's own. */
  constructor(cgroupParent = '') {
    this.#cgroupParent = cgroupParent;
  }

  /** Like Regent, it keeps the engine's images and the volume from one `up` to the next. */
  up(): Promise<number> {
    return this.#runScript('up', this.#folder, this.#image.path, this.#image.tag);
  }

  /** Kills and replaces the container with this address, whose last digit is its agent's number. */
  async replace(address: string): Promise<void> {
    const running = promisify(execFile)('bash', [script, 'replace', this.#folder, this.#image.tag, address.slice(-1)]);
    using _script = deferCleanup(() => running.child.kill());
    await running;
  }

  down(): Promise<number> {
    return this.#runScript('down', this.#folder);
  }

  [Symbol.dispose](): void {
    this.#cleanup[Symbol.dispose]();
  }

  async #runScript(...args: readonly string[]): Promise<number> {
    // Yield to the event loop, to handle a signal that arrived during the previous synchronous run.
    await setImmediate();
    const beganMs = performance.now();
    execFileSync('bash', [script, ...args], {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { ...process.env, CGROUP_PARENT: this.#cgroupParent },
    });
    return performance.now() - beganMs;
  }
}
