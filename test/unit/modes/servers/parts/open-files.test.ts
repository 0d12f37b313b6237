import assert from 'node:assert/strict';
import { test } from 'node:test';
import { underReplicatedFiles } from '../../../../../src/modes/servers/parts/gluster/open-files.ts';

const entries: Readonly<Record<string, string>> = {
  o: 'fd.0.remote_fd = 3\n',
  L: 'fd.0.remote_fd = 4\ngranted-posix-lock[0] = owner = 1\n',
  x: 'fd.0.remote_fd = -1\n',
};

/** Each letter is a descriptor that is open (o), locked (L), or has lost its lock (x). `-` disconnects, and `?` omits the state. */
function stateOf(brick: string): string {
  const descriptors = brick.replaceAll(/./g, (letter) => entries[letter] ?? '');
  return `==> private <==\n${brick === '?' ? '' : `${descriptors}connected = ${brick.includes('-') ? 0 : 1}\n`}`;
}

/** The last sample repeats. */
function check(...samples: string[]): Promise<readonly string[] | null> {
  const next = (): string => (samples.length > 1 ? samples.shift() : samples[0]) ?? '';
  const run = async (program: string): Promise<string> =>
    program === 'sh' ? '/mnt/regent/share/a.db\0/share/a.db\0' : next().split(',').map(stateOf).join('');
  return underReplicatedFiles(run, '/share');
}

for (const [what, samples, isReported] of [
  ['a descriptor that has lost its lock on a brick', ['o,x,o'], true],
  ['such a descriptor after it is closed', ['o,xo,o'], false],
  ['a locked file that was opened while a brick was down', ['L,,L'], true],
  ['an idle reader that was opened while a brick was down', ['ooL,L,ooL'], false],
  ['a disconnected brick', ['L,x-,L'], false],
  ['an open in progress', ['oo,xo,o', 'oo,xo,o', 'o,xo,o'], false],
  ['a lost lock that some samples hide', ['o,xo,o', 'o,?,o', 'o,xo,o', 'o,x,o'], true],
] as const)
  test(`${what} is ${isReported ? '' : 'not '}reported as under-replicated`, async () => {
    assert.deepEqual(await check(...samples), isReported ? ['/shared/a.db'] : null);
  });

test('an unknown state is an error, and never counts as healthy', async () => {
  await assert.rejects(check('o,?,o'), /cannot read the state/);
  await assert.rejects(
    underReplicatedFiles(() => Promise.reject(new Error('timed out')), '/share'),
    /timed out/,
  );
});
