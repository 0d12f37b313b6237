// @tags ci
/**
 * Compares the CNI plugins and Regent's datastore adapter with recordings of Calico's own programs (recordings/calico). All steps run in
 * order, in the test's own namespaces and etcd. `regent test contract --calico-bin DIR` uses the programs in that folder instead.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Deadline, until } from '../support/deadline.ts';
import { slow } from '../support/tags.ts';
import { canRun, sh } from '../cluster/rig/felix/agents.ts';
import { Comparison, tampered, type Facts, type Verdict } from './calico/comparison.ts';
import { keysAtTheEnd, readRecordings } from './calico/recordings.ts';
import { calicoBin, factsOf, hasCalicoctl, isEmbedded, Replay } from './calico/replay.ts';
import { reportLine, reportTotal } from './report.ts';

/** The programs respond at once, but Felix and the kernel take up to a second to converge. */
const settledWithinMs = 5_000;

/**
 * What the adapter or the embedded programs do instead of a recorded step. src/stand-ins/README.md#embedded-calico gives the reasons.
 */
const intended: Readonly<Record<string, (recorded: Facts) => Partial<Facts>>> = {
  '06-create-again': () => ({ exitCode: 0 }),
  '24-add-datastore-away': () => ({
    exitCode: 1,
    stdout: { code: 999, msg: 'etcd at http://10.50.0.1:2999 does not answer: connect ECONNREFUSED 10.50.0.1:2999' },
  }),
  '44-node-deleted': ({ routes = {} }) => ({
    routes: { ...routes, agent3: (routes['agent3'] ?? []).filter((route) => !route.includes('proto 80')) },
  }),
};

const isIntended = (name: string): boolean => name in intended && (name === '06-create-again' ? !hasCalicoctl : isEmbedded);

if (!canRun) reportTotal('no Calico step was replayed: that needs root, for network namespaces, and the etcd that `./regent up` installs');

describe("the CNI plugins match the recordings of Calico's own", { skip: canRun ? false : "needs root and the cache's etcd" }, () => {
  const recordings = readRecordings();
  const replay = new Replay();
  let comparison = new Comparison();
  const done: { readonly expected: Facts; readonly observed: Facts; readonly before: Comparison }[] = [];
  let equal = 0;

  before(() => replay.begin());
  after(() => replay.end());

  for (const recording of recordings) {
    test(`${recording.name}: ${recording.what}`, async () => {
      const recorded = factsOf(recording);
      const exception = isIntended(recording.name) ? intended[recording.name]?.(recorded) : undefined;
      const expected = { ...recorded, ...exception };
      const output = await replay.act(recording);
      let last: { readonly verdict: Verdict; readonly observed: Facts; readonly after: Comparison } | undefined;
      await until(
        'the state matches the recording',
        async () => {
          const attempt = comparison.copy();
          const observed = await replay.observe(recording, output);
          last = { verdict: attempt.compare(expected, observed), observed, after: attempt };
          return last.verdict.differences.length === 0;
        },
        settledWithinMs,
      ).catch((error: unknown) => {
        if (last === undefined) throw error;
      });
      assert.ok(last !== undefined);
      const { verdict, observed, after: learned } = last;
      replay.settle(observed);
      done.push({ expected, observed, before: comparison });
      comparison = learned;
      reportLine(
        `calico/${recording.name}`,
        verdict,
        exception === undefined ? undefined : `the intended difference in ${Object.keys(exception).join(', ')}`,
      );
      assert.deepEqual(verdict.differences, []);
      equal += 1;
    });
  }

  test('every recorded step was replayed, and the same keys remain', async () => {
    const differing = recordings.filter(({ name }) => isIntended(name)).map(({ name }) => name);
    const intended = differing.length === 0 ? '' : `, ${differing.length} of them with an intended difference: ${differing.join(', ')}`;
    reportTotal(`${equal} of ${recordings.length} steps of Calico${isEmbedded ? '' : ` on ${calicoBin}`}${intended}`);
    assert.equal(recordings.length, 44);
    assert.equal(equal, 44);
    assert.equal((await replay.keys()).length, keysAtTheEnd().length);
  });

  test('one changed byte of a recording fails its step', () => {
    for (const { expected, observed, before: known } of done) {
      for (const [where, facts] of tampered(expected)) {
        // Without calicoctl, there is no output to compare with the recorded one.
        const part = where.split(' ')[1] ?? '';
        if (!(part in observed)) continue;
        assert.notDeepEqual(known.copy().compare(facts, observed).differences, [], `unnoticed: ${where}`);
      }
    }
  });

  const shapes: Readonly<Record<string, (address: string, mac: string | undefined) => object>> = {
    '0.2.0': (address) => ({ ip4: { ip: address } }),
    '0.3.1': (address, mac) => ({ interfaces: interfaces(mac), ips: [{ version: '4', interface: 1, address }] }),
    '0.4.0': (address, mac) => ({ interfaces: interfaces(mac), ips: [{ version: '4', interface: 1, address }] }),
    '1.0.0': (address, mac) => ({
      interfaces: interfaces(mac).map((link, k) => (k === 0 ? link : { ...link, mtu: 1500 })),
      ips: [{ interface: 1, address }],
    }),
  };
  /** From CNI 1.0.0 on, Calico omits an empty `dns`. */
  const dnsOf = (version: string): object => (version === '1.0.0' ? {} : { dns: {} });
  const interfaces = (mac: string | undefined): readonly object[] => [
    { name: 'calik50rec00000' },
    { name: 'eth0', mac, sandbox: `/var/run/netns/${replay.namespaceOf('c5')}` },
  ];

  for (const [version, shape] of Object.entries(shapes)) {
    test(`the result of ADD has the shape of CNI ${version}`, async () => {
      const { exitCode, stdout, result } = await replay.cni('ADD', 'c5', 'k50rec0000000', { version });
      assert.equal(exitCode, 0, stdout);
      const [address = ''] = /10\.60\.\d+\.\d+\/32/.exec(stdout) ?? [];
      const inside = sh('ip', ['-n', replay.namespaceOf('c5'), 'link', 'show', 'eth0']);
      assert.deepEqual(result, { cniVersion: version, ...shape(address, /link\/ether (\S+)/.exec(inside)?.[1]), ...dnsOf(version) });
      assert.equal((await replay.cni('DEL', 'c5', 'k50rec0000000', { version })).exitCode, 0);
      assert.deepEqual(replay.linksInside('c5'), ['lo']);
    });

    test(`calico-ipam alone allocates and releases addresses in the shape of CNI ${version}`, async () => {
      const { exitCode, stdout, result } = await replay.cni('ADD', 'c5', 'k51rec0000000', { version, program: 'calico-ipam' });
      assert.equal(exitCode, 0, stdout);
      const [address = ''] = /10\.60\.\d+\.\d+\/26/.exec(stdout) ?? [];
      const { ips, ip4 } = shape(address, undefined) as { ips?: readonly object[]; ip4?: object };
      const addresses = ips?.map((ip) => Object.fromEntries(Object.entries(ip).filter(([name]) => name !== 'interface')));
      assert.deepEqual(result, { cniVersion: version, ...(ip4 === undefined ? { ips: addresses } : { ip4 }), ...dnsOf(version) });
      assert.ok((await replay.keys()).includes('/calico/ipam/v2/handle/regent.k51rec0000000'));
      assert.equal((await replay.cni('DEL', 'c5', 'k51rec0000000', { version, program: 'calico-ipam' })).exitCode, 0);
      assert.ok(!(await replay.keys()).includes('/calico/ipam/v2/handle/regent.k51rec0000000'));
    });
  }

  test('addresses that two agents request concurrently are distinct', async () => {
    const ids = Array.from({ length: 12 }, (_, k) => `k6${k}rec000000`);
    const answers = await Promise.all(
      ids.map((id, k) => replay.cni('ADD', 'c5', id, { agent: `agent${(k % 2) + 1}`, program: 'calico-ipam' })),
    );
    assert.deepEqual(
      answers.map(({ exitCode }) => exitCode),
      ids.map(() => 0),
    );
    assert.equal(new Set(answers.map(({ result }) => result.ips?.[0]?.address)).size, ids.length);
    await Promise.all(ids.map((id, k) => replay.cni('DEL', 'c5', id, { agent: `agent${(k % 2) + 1}`, program: 'calico-ipam' })));
    assert.equal((await replay.keys()).length, keysAtTheEnd().length);
  });

  test('two containers added concurrently get their own addresses and links', async () => {
    const [one, two] = await Promise.all([replay.cni('ADD', 'c5', 'k70rec0000000'), replay.cni('ADD', 'c4', 'k71rec0000000')]);
    assert.deepEqual([one.exitCode, two.exitCode], [0, 0], `${one.stdout} ${two.stdout}`);
    assert.notEqual(one.result.ips?.[0]?.address, two.result.ips?.[0]?.address);
    assert.deepEqual(
      replay
        .links(1)
        .filter((link) => link.startsWith('cali'))
        .toSorted(),
      ['calik70rec00000', 'calik71rec00000'],
    );
    await Promise.all([replay.cni('DEL', 'c5', 'k70rec0000000'), replay.cni('DEL', 'c4', 'k71rec0000000')]);
    assert.deepEqual(replay.links(1), ['lo', 'eth0']);
  });

  test(
    'an ADD that is interrupted at any request fails with a CNI error, DEL cleans up, and the next ADD succeeds',
    { skip: isEmbedded ? false : 'the real plugin sends other requests', ...slow },
    async () => {
      const before = (await replay.keys()).length;
      let requests = 0;
      for (; ; requests += 1) {
        const { exitCode, stdout, stderr, result } = await replay.cni('ADD', 'c5', 'k80rec0000000', {
          etcd: await replay.failingEtcd(requests, 'break'),
        });
        if (exitCode === 0) break;
        assert.equal(exitCode, 1);
        assert.equal(stderr, '');
        assert.equal(result.code, 999, stdout);
        assert.match(result.msg ?? '', /^etcd at \S+ does not answer: /);
        // Every other round omits the DEL, because the caller may have died too.
        if (requests % 2 === 0) assert.equal((await replay.cni('DEL', 'c5', 'k80rec0000000')).exitCode, 0);
        const again = await replay.cni('ADD', 'c5', 'k80rec0000000');
        assert.equal(again.exitCode, 0, again.stdout);
        assert.deepEqual(replay.linksInside('c5').toSorted(), ['eth0', 'lo']);
        assert.equal((await replay.cni('DEL', 'c5', 'k80rec0000000')).exitCode, 0);
        assert.equal((await replay.keys()).length, before);
        assert.deepEqual(replay.links(1), ['lo', 'eth0']);
      }
      assert.ok(requests >= 8, `${requests} requests`);
      await replay.cni('DEL', 'c5', 'k80rec0000000');
      assert.deepEqual(
        (await replay.blocks()).flatMap(({ attributes }) => attributes),
        [],
      );
    },
  );

  test(
    'ADD and DEL fail within 10 s if the datastore stops responding',
    { skip: isEmbedded ? false : 'the real plugin has no timeout' },
    async () => {
      // The plugins time out after 10 s. The extra second covers their startup.
      const deadline = new Deadline(11_000);
      const hanging = await Promise.all([0, 0, 0, 4].map((count) => replay.failingEtcd(count, 'hang')));
      const all = await Promise.all([
        replay.cni('ADD', 'c5', 'k90rec0000000', { etcd: hanging[0] ?? '' }),
        replay.cni('ADD', 'c4', 'k91rec0000000', { etcd: hanging.slice(0, 3).join(',') }),
        replay.cni('ADD', 'c3', 'k92rec0000000', { etcd: hanging[3] ?? '' }),
        replay.cni('DEL', 'c4', 'k93rec0000000', { etcd: hanging[1] ?? '' }),
      ]);
      for (const { exitCode, stdout, result } of all) {
        assert.equal(exitCode, 1);
        assert.equal(result.code, 999, stdout);
        assert.match(result.msg ?? '', /does not answer|timed out after/);
      }
      assert.ok(!deadline.isOver);
      await replay.cni('DEL', 'c3', 'k92rec0000000');
      assert.deepEqual(
        (await replay.blocks()).flatMap(({ attributes }) => attributes),
        [],
      );
    },
  );

  test('ADD is quick', slow, async () => {
    const tookMs: number[] = [];
    const startupMs: number[] = [];
    for (let round = 0; round < 10; round += 1) {
      const versionMs = performance.now();
      await replay.cni('VERSION', 'c5', '');
      startupMs.push(performance.now() - versionMs);
      const startMs = performance.now();
      const { exitCode, stdout } = await replay.cni('ADD', 'c5', `k${round}0rec000000`);
      assert.equal(exitCode, 0, stdout);
      tookMs.push(performance.now() - startMs);
      await replay.cni('DEL', 'c5', `k${round}0rec000000`);
    }
    const medianOf = (times: readonly number[]): number => Math.round(times.toSorted((a, b) => a - b)[5] ?? Infinity);
    const medianMs = medianOf(tookMs);
    reportTotal(`CNI ADD takes ${medianMs} ms, median of 10 (150 ms are allowed on an idle machine)`);
    // ADD takes 60 ms on an idle machine, like Calico's own. Load slows VERSION as well, so that is the baseline.
    assert.ok(medianMs < 6 * medianOf(startupMs), `${medianMs} ms, where VERSION takes ${medianOf(startupMs)} ms`);
  });

  test('the intended differences are those that the documentation lists', () => {
    const text = readFileSync(join(import.meta.dirname, '../../src/stand-ins/README.md'), 'utf8');
    assert.deepEqual(
      [...text.matchAll(/^\| (\d\d-[a-z-]+)/gm)].map(([, name]) => name),
      Object.keys(intended),
    );
  });
});
