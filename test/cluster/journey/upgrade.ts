/** Starts the last release, and upgrades it with this checkout's npm package. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeImage } from '../../../src/provision/image/image.ts';
import { commandVersion } from '../../../src/provision/versions/manifest.ts';
import type { UpgradePlan } from '../../../src/targets/operations/upgrade-plan.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { timeoutMs } from '../../package/installation.ts';
import type { LocalStatus } from '../../servers/hosts/hosted-cluster.ts';
import { lastRelease, prepareRelease } from '../../servers/hosts/releases.ts';
import { assertOnlyEtcdHasPriority } from '../rig/cpu-weights.ts';
import { installRegent, type Installation } from '../rig/installed.ts';
import { succeeds } from '../rig/lifecycle/etcd-client.ts';
import { healthy, listen, name, type regent } from '../rig/test-cluster.ts';
import { assertDataKept, assertNoRequestFails, createData, openJupyter, workFolder } from './cluster.ts';

let kernelId = '';

function commandOf({ program, env }: Installation): typeof regent {
  return (command, ...args) => succeeds(tryCommand(program, [...command.split(' '), '--name', name, ...args], { env, timeoutMs }));
}

export function releaseTests(): void {
  test(`${lastRelease.version} starts, and a user works in it`, async () => {
    const checkout = await prepareRelease(lastRelease.commit);
    const released = commandOf({ program: join(checkout, 'regent'), env: { ...process.env, REGENT_CACHE: join(checkout, '.cache') } });
    // No other test uses egress on a proxy-only cluster. The servers' journey and the `hosts` suite upgrade routed ones.
    await released('up', '--listen', listen, '--egress-mode', 'proxy');
    await createData(released);
    await using jupyter = await openJupyter();
    const session = await jupyter.request('POST', '/api/sessions', { path: 'work.ipynb', name: 'work.ipynb', type: 'notebook' });
    kernelId = (JSON.parse(String(session)) as { kernel: { id: string } }).kernel.id;
    assert.doesNotMatch(await jupyter.runInKernel(kernelId, '%load_ext regent\nrates = {"a": 41}'), /Error/);
  });
}

export function upgradeTests(): void {
  test('the npm package upgrades the cluster without a failed request, and keeps its data and variables', async () => {
    const installed = commandOf(await installRegent(workFolder));
    const { strategy, from, to } = JSON.parse(await installed('upgrade', '--dry-run', '--json')) as UpgradePlan;
    assert.deepEqual([strategy, from?.split('-')[0]], ['rolling', lastRelease.version]);
    assert.equal(to, commandVersion(), 'the package has the same sources as the checkout');
    await assertNoRequestFails(() => installed('upgrade'));

    await assertOnlyEtcdHasPriority(name, (await healthy()).containers.length);
    const { version, applied } = JSON.parse(await installed('status', '--json')) as LocalStatus;
    assert.deepEqual([version, applied?.image], [to, nodeImage().tag]);
    await assertDataKept();
    await using jupyter = await openJupyter();
    assert.match(await jupyter.runInKernel(kernelId, 'print("rate", rates["a"] + 1)'), /rate 42/);
    await jupyter.stopKernel(kernelId);
  });
}
