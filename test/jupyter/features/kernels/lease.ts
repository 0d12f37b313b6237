/** The kernel lease, with a real etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../support/deadline.ts';
import { KernelClient } from './client.ts';
import type { Fleet } from './fleet.ts';

export function leaseCases(current: () => Fleet): void {
  test('without an answer from etcd, kernels and their orphans freeze and none starts; with one, they continue', async () => {
    const fleet = current();
    const member = fleet.follower;
    const { container } = member;
    await fleet.startEtcd(member);
    fleet.placement = 'spread';
    fleet.sendRoster();
    const client = await KernelClient.start(fleet);
    const [taskId, pid] = await client.location();
    assert.equal(taskId, member.taskId);
    const cell = client.execute(`import os, time
os.system("setsid -f sleep 602"); print("waiting", flush=True)
while not os.path.exists("/tmp/thawed"): time.sleep(0.05)`);
    await until('the cell runs', () => client.printed(cell) === 'waiting');
    const states = (): string => container.inside(`ps -o state= -p ${pid} -p $(pgrep -fx "sleep 602")`).replaceAll('\n', '');
    const isFrozen = (): boolean => states() === 'TT';

    container.inside('sv pause etcd');
    await until('both are frozen', isFrozen, 10_000, 100);
    container.inside(`touch /tmp/thawed; sv kill right`);
    const next = KernelClient.start(fleet);
    await until('a start waits', () => container.inside('cat /run/regent/kernels/sessions') === `${pid}\n\n`, 10_000, 100);
    assert.ok(isFrozen());

    container.inside('sv cont etcd');
    assert.equal(await client.result(cell), 'waiting');
    assert.doesNotMatch(states(), /T/);
    assert.equal(await (await next).run('print(6 * 7)'), '42');
  });
}
