/** The image's restart-etcd under a real runsv, with its paths moved to a temporary folder. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { rootfsDirectory } from '../../src/host/image/image.ts';

/** The exit races with runsv's next command, so one restart can pass by chance. */
const restarts = 4;

// etcd handles SIGTERM only once it serves clients.
for (const [behaviour, prelude] of [
  ['exits immediately on', ''],
  ['ignores', "trap '' TERM"],
]) {
  test(`restart-etcd restarts a process that ${behaviour} SIGTERM`, { timeout: 60_000 }, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'regent-restart-'));
    const write = (name: string, text: string): void => writeFileSync(join(folder, name), text, { mode: 0o755 });
    const install = (name: string, from: string): void =>
      write(name, readFileSync(join(rootfsDirectory, from, name), 'utf8').replaceAll(/\/(run|usr\/lib)\/regent|\/etc\/service/g, folder));
    mkdirSync(join(folder, 'etcd/control'), { recursive: true });
    for (const name of ['restart-etcd', 'report-death']) install(name, 'usr/lib/regent');
    for (const name of ['etcd/finish', 'etcd/control/t']) install(name, 'etc/regent/service');
    write('etcd/run', `#!/bin/sh\n${prelude}\n: > ../started\nexec sleep 60\n`);

    const options = { cwd: folder, env: { ...process.env, SVDIR: folder } };
    const runsv = spawn('runsv', ['etcd'], { ...options, detached: true, stdio: 'ignore' });
    await once(runsv, 'spawn');
    t.after(async () => {
      process.kill(-runsv.pid!, 'SIGKILL');
      await once(runsv, 'exit');
      rmSync(folder, { recursive: true });
    });
    const awaitStart = async (): Promise<void> => {
      while (!existsSync(join(folder, 'started'))) await setTimeout(20, undefined, { signal: t.signal });
      rmSync(join(folder, 'started'));
    };

    await awaitStart();
    for (let restart = 0; restart < restarts; restart += 1) {
      const { status } = spawnSync(join(folder, 'restart-etcd'), { ...options, timeout: 10_000 });
      assert.equal(status, 0, `runsv reports: ${readFileSync(join(folder, 'etcd/supervise/stat'), 'utf8')}`);
      await awaitStart();
    }
    assert.doesNotMatch(readFileSync(join(folder, 'events.jsonl'), 'utf8'), /"wanted":true/);
  });
}
