/**
 * Runs stages in order on one guest, and saves the guest after each. After a failure or an interruption, the next run resumes at that
 * stage, unless Regent's code has changed. A complete run leaves only the built system in the cache.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { commandVersion } from '../../../src/host/versions/manifest.ts';
import { cacheDirectory, nodeImage } from '../../../src/host/image/image.ts';
import type { DebianRelease } from '../hosts/base.ts';
import { thisCheckout } from '../hosts/test-host.ts';
import { buildSystem, createDisks, type Folders } from './disks.ts';
import { Guest, type GuestSize } from './guest.ts';

export type Stages = Readonly<Record<string, (guest: Guest) => Promise<void>>>;

interface Progress {
  /** Identifies what the guest runs. */
  readonly inputs: string;
  readonly passed: readonly string[];
}

interface Options extends GuestSize {
  /** Tells apart the guests of one release. */
  readonly variant?: string;
  readonly folders?: Folders;
}

export async function runStages(release: DebianRelease, stages: Stages, { variant, folders = {}, ...size }: Options = {}): Promise<void> {
  const system = await buildSystem(release);
  const folder = join(cacheDirectory(), 'vm', `debian-${release}${variant === undefined ? '' : `-${variant}`}`);
  const progressFile = join(folder, 'progress.json');
  const launcher = readFileSync(join(thisCheckout, 'regent'), 'utf8');
  const inputs = JSON.stringify([system, commandVersion(), nodeImage().tag, launcher, folders, size]);
  const saved = existsSync(progressFile) ? (JSON.parse(readFileSync(progressFile, 'utf8')) as Progress) : null;
  const passed = saved?.inputs === inputs ? [...saved.passed] : [];
  const guest = new Guest(folder, system, size);
  let hasFailed = false;

  after(async () => {
    await guest.cutPower();
    if (Object.keys(stages).every((name) => passed.includes(name))) rmSync(folder, { recursive: true, force: true });
  });
  if (passed.length > 0) await guest.resume();
  else {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    await createDisks(folder, system, folders);
    await guest.boot();
  }

  for (const [name, stage] of Object.entries(stages))
    test(`Debian ${release}${variant === undefined ? '' : ` (${variant})`}: ${name}`, async (t) => {
      if (passed.includes(name)) return t.skip('passed in an earlier run of this code');
      if (hasFailed) return t.skip('an earlier stage failed');
      hasFailed = true;
      try {
        await stage(guest);
        assert.doesNotMatch(await guest.sh('dmesg; journalctl --quiet _TRANSPORT=audit'), /apparmor="DENIED".*/);
      } catch (error) {
        const logs = guest.sh(
          'journalctl --lines=300; tail -n 100 /var/{log/regent,lib/docker/volumes/regent_logs/_data}/*/*/current || true',
          30_000,
        );
        writeFileSync(join(folder, 'failure.log'), await logs.catch(String));
        t.diagnostic(`The guest's logs are in ${join(folder, 'failure.log')}`);
        throw error;
      }
      // An interrupted save destroys the previous one.
      rmSync(progressFile, { force: true });
      await guest.save();
      passed.push(name);
      writeFileSync(progressFile, JSON.stringify({ inputs, passed } satisfies Progress));
      hasFailed = false;
    });
}
