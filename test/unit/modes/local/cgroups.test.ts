/** A local cluster's cgroups: which ones its processes join, and their CPU priority. */
import assert from 'node:assert/strict';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import {
  createCpuGroups,
  forbidSwap,
  hierarchies,
  capContainerCpu,
  createServicesCgroup,
  type Hierarchy,
} from '../../../../src/modes/local/host/cgroups.ts';

/** Temporary folders that stand in for mounted hierarchies. */
function fake(context: TestContext, ...kinds: readonly Omit<Hierarchy, 'path'>[]): readonly Hierarchy[] {
  const root = mkdtempSync(join(tmpdir(), 'regent-cgroups-'));
  context.after(() => rmSync(root, { recursive: true }));
  return kinds.map((kind, k) => {
    const path = join(root, String(k));
    mkdirSync(path);
    if (kind.version === 2) writeFileSync(join(path, 'cgroup.controllers'), kind.hasCpu ? 'cpu memory\n' : '\n');
    return { ...kind, path };
  });
}

const read = (...parts: readonly string[]): string => readFileSync(join(...parts), 'utf8');

test('mounted hierarchies are listed with their version and whether they have the cpu controller', () => {
  const mounts = [
    'cgroup /sys/fs/cgroup/cpu cgroup rw,relatime,cpu 0 0',
    'cgroup /sys/fs/cgroup/cpuset cgroup rw,relatime,cpuset 0 0',
    'cgroup2 /sys/fs/cgroup/unified cgroup2 rw,relatime 0 0',
    'tmpfs /run tmpfs rw 0 0',
  ].join('\n');
  assert.deepEqual(
    hierarchies(mounts).map(({ path, version, hasCpu }) => [path, version, hasCpu && version === 1]),
    [
      ['/sys/fs/cgroup/unified', 2, false],
      ['/sys/fs/cgroup/cpu', 1, true],
      ['/sys/fs/cgroup/cpuset', 1, false],
    ],
  );
});

test('on a hybrid host, services join a v2 cgroup for membership and a v1 cgroup for CPU weight', (context) => {
  const mounted = fake(context, { version: 2, hasCpu: false }, { version: 1, hasCpu: true }, { version: 1, hasCpu: false });
  assert.deepEqual(
    createServicesCgroup('one', mounted),
    mounted.slice(0, 2).map(({ path }) => join(path, 'regent-one/services/cgroup.procs')),
  );
});

test('with only cgroup v2, services join a single cgroup', (context) => {
  const mounted = fake(context, { version: 2, hasCpu: true });
  assert.deepEqual(createServicesCgroup('one', mounted), [join(mounted[0]?.path ?? '', 'regent-one/services/cgroup.procs')]);
});

test('services and containers get a cgroup with the default weight in every hierarchy with the cpu controller', (context) => {
  const mounted = fake(context, { version: 2, hasCpu: false }, { version: 1, hasCpu: true }, { version: 2, hasCpu: true });
  createCpuGroups('one', ['services', 'containers'], mounted);
  const [without = '', first = '', second = ''] = mounted.map(({ path }) => path);
  assert.ok(!existsSync(join(without, 'regent-one')));
  assert.deepEqual(globSync('regent-one/**/*', { cwd: first }).toSorted(), ['regent-one/containers', 'regent-one/services']);
  assert.deepEqual(globSync('**/cpu.weight', { cwd: second }), []);
  for (const group of ['', 'regent-one']) assert.equal(read(second, group, 'cgroup.subtree_control'), '+cpu');
});

test('containers are capped at 95 % of the CPUs in both cgroup versions', (context) => {
  const mounted = fake(context, { version: 1, hasCpu: true }, { version: 2, hasCpu: true });
  capContainerCpu('one', ['containers'], mounted, 2);
  const [first = '', second = ''] = mounted.map(({ path }) => path);
  assert.equal(read(first, 'regent-one/containers/cpu.cfs_quota_us'), '190000');
  assert.equal(read(second, 'regent-one/containers/cpu.max'), '190000 100000');
});

test('with version 2 the services get the memory controller, by which dockerd detects swap limits, and the cluster gets no swap', (context) => {
  const mounted = fake(context, { version: 2, hasCpu: true }, { version: 2, hasCpu: false });
  const [unified = '', hybrid = ''] = mounted.map(({ path }) => path);
  mkdirSync(join(unified, 'regent-one'));
  writeFileSync(join(unified, 'regent-one/memory.swap.max'), 'max');
  forbidSwap('one', mounted);
  for (const group of ['', 'regent-one']) assert.equal(read(unified, group, 'cgroup.subtree_control'), '+memory');
  assert.equal(read(unified, 'regent-one/memory.swap.max'), '0');
  assert.ok(!existsSync(join(hybrid, 'regent-one')));
});
