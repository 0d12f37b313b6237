/** The death of every process of a local cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { losePower } from '../losses.ts';
import { name, regent, tryRegent } from '../test-cluster.ts';
import { docker, eventually, idOf, members, read } from './etcd-client.ts';

export function powerCutTests(): void {
  test('after every process has died, status advises up, and up has the last acknowledged write', async () => {
    const loop = 'n=1; while etcdctl put power-cut $n >/dev/null; do echo $n; n=$((n + 1)); done';
    const writer = docker('exec', '-u', 'regent', idOf((await members())[1]), 'sh', '-c', loop);
    await eventually('the client writes', async () => Number(await read('power-cut')) > 3);
    await losePower(name);
    const acknowledged = Number((await writer).stdout.trim().split('\n').at(-1));
    const { stdout, stderr } = await tryRegent('status');
    assert.match(stdout + stderr, /all processes of \S+ have stopped[^]*regent up/);
    await regent('up');
    const restored = Number(await read('power-cut'));
    assert.ok(acknowledged > 0 && restored >= acknowledged, `acknowledged ${acknowledged}, restored ${restored}`);
  });
}
