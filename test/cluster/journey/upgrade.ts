/** Starts the last release, and upgrades it with this checkout's npm package. rig/upgrade.test.ts has the longer cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeImage } from '../../../src/host/image/image.ts';
import { commandVersion } from '../../../src/host/versions/manifest.ts';
import type { UpgradePlan } from '../../../src/operations/upgrade-plan.ts';
import type { LocalStatus } from '../../servers/hosts/hosted-cluster.ts';
import { lastRelease } from '../../servers/hosts/releases.ts';
import { assertOnlyEtcdHasPriority } from '../rig/cpu-weights.ts';
import { installRegent } from '../rig/installed.ts';
import { succeeds } from '../rig/lifecycle/etcd-client.ts';
import { healthy, listen, name } from '../rig/test-cluster.ts';
import { commandOf, kernelOf, releasedCommand, runIn, startLongCell, startUpgrade } from '../rig/upgrade/commands.ts';
import { assertDataKept, createData, openJupyter, workFolder } from './cluster.ts';

export function releaseTests(): void {
  test(`${lastRelease.version} starts, and a user works in it`, async () => {
    const released = await releasedCommand();
    // No other test uses egress on a proxy-only cluster. The servers' journey and the `hosts` suite upgrade routed ones.
    await released('up', '--listen', listen, '--egress-mode', 'proxy');
    await createData(released);
    await using jupyter = await openJupyter();
    assert.equal(await runIn(jupyter, 'idle.ipynb', 'rates = {"a": 41}'), '');
    await startLongCell(jupyter, 'busy.ipynb');
  });
}

export function upgradeTests(): void {
  test('the npm package waits for the busy kernel, moves the share to a folder, and keeps all data and variables', async () => {
    const installation = await installRegent(workFolder);
    const installed = commandOf(installation);
    const { strategy, from, to, steps, notes } = JSON.parse(await installed('upgrade', '--dry-run', '--json')) as UpgradePlan;
    assert.deepEqual([strategy, from?.split('-')[0]], ['restart', lastRelease.version]);
    assert.equal(to, commandVersion(), 'the package has the same sources as the checkout');
    assert.match([...steps, ...notes].join('\n'), /move the files .*to a folder.*Jupyter is down.*Terminals and SSH logins will stop/s);

    await using jupyter = await openJupyter();
    await using upgrade = startUpgrade(installation);
    await upgrade.prints(/waiting .*busy\.ipynb/);
    assert.equal(await runIn(jupyter, 'idle.ipynb', 'rates["a"] += 1'), '');
    await jupyter.save('busy.ipynb.go', '');
    await succeeds(upgrade.result);

    await assertOnlyEtcdHasPriority(name, (await healthy()).containers.length);
    const { version, applied, processes } = JSON.parse(await installed('status', '--json')) as LocalStatus;
    assert.deepEqual([version, applied?.image], [to, nodeImage().tag]);
    assert.doesNotMatch(JSON.stringify(processes), /gluster|brick|share-/);
    await assertDataKept();
    assert.match(await runIn(jupyter, 'idle.ipynb', 'print(rates)'), /^{'a': 42}$/m);
    assert.match(await runIn(jupyter, 'busy.ipynb', 'print(result)'), /^finished$/m);
    for (const path of ['idle.ipynb', 'busy.ipynb']) await jupyter.stopKernel(await kernelOf(jupyter, path));
  });
}
