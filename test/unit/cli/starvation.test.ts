import assert from 'node:assert/strict';
import { test } from 'node:test';
import { starvationWarnings } from '../../../src/verify/starvation.ts';
import { limits } from '../../../src/machines/limits.ts';
import { FakeCluster } from './fake-world.ts';

test('verify names each container whose etcd waits for a CPU above the limit, with the figure', async () => {
  const cluster = new FakeCluster();
  const waits: Readonly<Record<string, string>> = { id1: `${limits.starvedMsPerS}\n`, id2: `${limits.starvedMsPerS + 1}\n`, id3: '' };
  cluster.answer = (id, script) =>
    Promise.resolve({ exitCode: 0, stdout: script.includes('etcd-waits') ? (waits[id] ?? '') : '', stderr: '' });
  const [sentence, ...more] = await starvationWarnings(cluster.world);
  assert.match(sentence ?? '', new RegExp(`^etcd in t2 is CPU-starved .* ${limits.starvedMsPerS + 1} ms per second`));
  assert.deepEqual(more, []);
});
