/** The test of a provided share, on three clients of a bare GlusterFS volume. Needs no cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mountOptions } from '../../../src/storage/gluster.ts';
import { inSequence } from '../../../src/modes/servers/server.ts';
import { testShare, type ShareProblem } from '../../../src/modes/servers/share-test/run.ts';
import { hostsWith } from '../../support/share-hosts.ts';
import { createVolume } from './share-cache/volume.ts';

const skip = process.getuid?.() === 0 ? false : 'needs root';

test('GlusterFS passes the share test, unless its clients cache names', { skip }, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const volume = await createVolume(cleanup);
  const problemsWith = async (options: readonly string[]): Promise<readonly ShareProblem[]> => {
    const mounts = await inSequence([1, 2, 3], () => volume.mountAgain(options));
    const startMs = performance.now();
    const problems = await testShare(hostsWith('/mnt', mounts, volume.enter), '/mnt', 300_000);
    t.diagnostic(`${Math.round(performance.now() - startMs)} ms`);
    return problems;
  };
  assert.deepEqual(await problemsWith(mountOptions), []);
  const [problem] = await problemsWith([...mountOptions, '--entry-timeout=600']);
  assert.match(`${problem?.message} ${problem?.fix}`, /^a rename is not seen at once .*entry-timeout=0/);
});
