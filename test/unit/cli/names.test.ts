// @tags linux
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { clusterPaths } from '../../../src/modes/local/description.ts';

const main = join(import.meta.dirname, '../../../src/bin/regent.ts');

function regent(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<{ status: number; err: string }> {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [main, ...args], { stdio: ['ignore', 'ignore', 'pipe'], env: { ...process.env, ...env } });
    let err = '';
    child.stderr.on('data', (chunk) => (err += String(chunk)));
    child.on('close', (status) => resolve({ status: status ?? -1, err }));
  });
}

describe('the name of a cluster', () => {
  // Do not test with `down`: if validation were broken, it would delete this machine's clusters.
  for (const name of ['', '..', 'a/b']) {
    test(`"${name}" is refused as --name, with the allowed format`, async () => {
      for (const command of ['status', 'logs']) {
        const { status, err } = await regent([command, '--name', name]);
        assert.equal(status, 2, err);
        assert.match(err, /--name: ".*" is not allowed\n.*Give a DNS label/);
      }
    });

    test(`"${name}" is refused from the environment, too`, async () => {
      const { status, err } = await regent(['status'], { REGENT_NAME: name });
      assert.equal(status, 2, err);
      assert.match(err, /REGENT_NAME: ".*" is not allowed/);
    });

    test(`"${name}" yields no directories that a command could delete`, () => {
      assert.throws(() => clusterPaths(name), /REGENT_NAME|is not a valid cluster name/);
    });
  }

  test('a valid name gets its own directories', () => {
    assert.deepEqual(clusterPaths('regent-2'), {
      run: '/run/regent/regent-2',
      state: '/var/lib/regent/regent-2',
      log: '/var/log/regent/regent-2',
    });
  });
});
