/** The migration of the images that release 0.3.0 kept outside `docker`. A tmpfs in a private mount namespace is the second disk. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Namespace } from './site/namespace.ts';

const migration = `
  const { migrateContainerdRoot } = await import(${JSON.stringify(import.meta.resolve('../../../src/modes/local/docker/docker.ts'))});
  await migrateContainerdRoot({ stateDir: process.argv[1] }, console.log);`;

test("containerd's data moves to the disk that is mounted at docker, and stays in place if that disk is full", async (t) => {
  const state = mkdtempSync(join(tmpdir(), 'regent-containerd-root-'));
  const namespace = await Namespace.create();
  t.after(async () => {
    await namespace.destroy();
    rmSync(state, { recursive: true });
  });
  const migrate = async (): Promise<string> => {
    const { exitCode, stdout, stderr } = await namespace.run([process.execPath, '--input-type=module', '--eval', migration, state]);
    assert.equal(exitCode, 0, stderr);
    return stdout;
  };
  const files = (): Promise<string> => namespace.sh(`find ${state} -type f -printf '%P %s\\n'`);
  await namespace.sh(
    `cd ${state}; mkdir containerd docker; head -c 100000 /dev/zero >containerd/layer; mount -t tmpfs -o size=4k disk docker`,
  );

  assert.match(await migrate(), /^warning: Docker's images stay in /);
  assert.equal(await files(), 'containerd/layer 100000\n');

  await namespace.sh(`mount -o remount,size=1m ${state}/docker`);
  assert.equal(await migrate(), '');
  assert.equal(await files(), 'docker/containerd-root/layer 100000\n');
});
