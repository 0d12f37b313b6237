/** Notifications of a real cluster, at a real webhook and SMTP server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../support/deadline.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { asUser } from '../rig/lifecycle/etcd-client.ts';
import { healthy, listen, regent, tryRegent } from '../rig/test-cluster.ts';
import { receivers } from './cluster.ts';
import { setSecret } from './secrets.ts';

export function notificationTests(): void {
  const { webhook, smtp, received } = receivers;

  test('one command sends a test message', async () => {
    assert.match(await regent('notify test'), /^webhook 1 at \S+ +sent\nmail to ops@example.org +sent$/);
    assert.equal((await received('notify.test')).event.url, `http://${listen}/lab`);
  });

  test("a job's failure arrives although the daemon is killed during its delivery, and later its recovery and report", async (t) => {
    const accept = (): void => void (webhook.refuse = smtp.refuse = null);
    t.after(accept);
    await setSecret('hunter22');
    await asUser(writeNotebook('sales.ipynb', 'import os; assert os.path.exists("database"), os.environ["DB_PASSWORD"]'));
    await regent('jobs add', 'sales.ipynb', '--mail-to', 'ana@example.org', '--failure-retries', '1', '--retry-delay', '1s');
    webhook.refuse = () => undefined;
    smtp.refuse = 451;
    assert.equal((await tryRegent('jobs run', 'sales', '--wait')).exitCode, 1);
    const { id } = await until('a delivery is under way', () => (smtp.refused.length > 0 ? webhook.refused[0] : null));
    process.kill((await healthy()).pid, 'SIGKILL');
    accept();

    const { event, mail } = await received('job.failed', 'sales');
    assert.ok(
      webhook.posts.some((post) => post.id === id),
      'the interrupted message keeps its id',
    );
    assert.partialDeepStrictEqual(event, { run: 2, detail: 'cell 1: AssertionError: ***', url: `http://${listen}/reports/sales` });
    assert.match(mail.text ?? '', /AssertionError: \*\*\*\s+http:\S+\/reports\/sales/);

    await asUser('touch /shared/notebooks/database');
    await regent('jobs run', 'sales', '--wait');
    assert.match((await received('job.recovered', 'sales')).mail.text ?? '', /Job "sales" has recovered \(run 3,/);
    const report = await until('the report arrives', () => smtp.mails.find(({ to }) => to?.[0]?.address === 'ana@example.org'), 60_000);
    assert.match(report.attachments[0]?.filename ?? '', /^sales-.*\.html$/);
    assert.ok(!Buffer.from(report.attachments[0]?.content as ArrayBuffer).includes('DB_PASSWORD'), 'the attachment has no code');
    await regent('jobs remove', 'sales');
  });
}
