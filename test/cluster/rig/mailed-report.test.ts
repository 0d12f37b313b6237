/** A report's way from the dialog in JupyterLab to a reader's mailbox. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { openBrowser } from '../../browser/visitor.ts';
import { until } from '../../support/deadline.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { startReceivers } from '../../support/receivers.ts';
import { asUser, docker, succeeds } from './lifecycle/etcd-client.ts';
import { healthy, listen, regent, removeCluster, scratch, startCluster } from './test-cluster.ts';

const cells = [
  'region = "all"\naccount = ""\npadding = 0',
  `import os, pathlib
if not os.path.exists("database"):
    pathlib.Path("database").touch()
    raise ConnectionError("the database is starting")`,
  `import pandas
from IPython.display import HTML, Markdown
display(Markdown(f"# Sales in the {region}\\nAs of {os.environ['REGENT_JOB_DUE'][:10]}"), HTML(f"<!--{'x' * padding}-->"))
sales = pandas.DataFrame({"Orders": [120, 95, 143]}, index=["Kiel", "Lübeck", "Hamburg"])
display(sales)
sales.plot.barh(figsize=(6, 2));`,
];

after(removeCluster);

test('a report that is scheduled in the page fails once, is retried, and is mailed although the leader and the daemon die', async () => {
  using receivers = await startReceivers();
  const { smtp, webhook, file } = receivers;
  await startCluster(['--notify', file]);
  await asUser(writeNotebook('sales.ipynb', ...cells));
  await using browser = await openBrowser();
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  page.setDefaultTimeout(120_000);
  await page.goto(`http://${listen}/lab/tree/sales.ipynb?token=${await regent('token')}`);
  await page.locator('.jp-Notebook .jp-Cell').first().click();
  await page.getByRole('menuitem', { name: 'Run', exact: true }).click();
  await page.locator('.lm-Menu [data-command="regent:schedule-notebook"]').click();
  await page.getByLabel('Repeat').selectOption('Custom (cron)');
  await page.getByLabel('Parameter region').fill('north');
  await page.getByLabel('Parameter account').fill('account-4711');
  await page.getByText('More options').click();
  await page.getByLabel('Retries of a failed run').fill('1');
  await page.getByLabel('Retry delay').fill('0.1');
  await page.getByLabel('Mail the report to').fill('ana@example.com');
  await page.getByRole('button', { name: 'Schedule', exact: true }).click();
  await page.getByRole('alert').getByText('allows reports only to example.org').waitFor();
  await page.getByLabel('Mail the report to').fill('ana@example.org');
  await page.getByLabel('Cron expression').fill(`${new Date(Date.now() + 80_000).getUTCMinutes()} * * * *`);
  smtp.refuse = 451;
  await page.getByRole('button', { name: 'Schedule', exact: true }).click();
  for (const text of ['the database is starting', 'Attempt 2', 'Not yet mailed to ana@example.org']) await page.getByText(text).waitFor();

  const { messageId } = await until('the mail is deferred', () => smtp.refused[0], 60_000);
  const { pid, leader, containers } = await healthy();
  const killed = containers.find(({ taskId }) => taskId === leader)?.containerId ?? assert.fail();
  await succeeds(docker('kill', killed));
  process.kill(pid, 'SIGKILL');
  smtp.refuse = null;
  const mail = await until('the mail arrives', () => smtp.mails[0], 120_000);
  assert.partialDeepStrictEqual(mail, { messageId, to: [{ address: 'ana@example.org' }] });
  assert.ok(mail.text?.includes(`http://${listen}/reports/sales/2`), mail.text);
  const html = Buffer.from(mail.attachments[0]?.content as ArrayBuffer).toString();
  for (const hidden of ['account-4711', 'pathlib', 'barh']) assert.ok(!html.includes(hidden), hidden);
  writeFileSync(join(scratch, 'sales.html'), html);
  const reader = await browser.newPage({ offline: true, viewport: { width: 800, height: 520 } });
  await reader.goto(pathToFileURL(join(scratch, 'sales.html')).href);
  await reader.getByRole('heading', { name: 'Sales in the north' }).waitFor();
  await reader.getByText('Lübeck').waitFor();
  assert.ok(((await reader.locator('img').boundingBox())?.width ?? 0) > 300, 'the chart is shown');

  await healthy([killed]);
  await page.getByText('Not yet mailed').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Run With… sales' }).click();
  await page.getByLabel('Past date').fill('2026-03-01');
  await page.getByLabel('Parameter region').fill('south');
  await page.getByRole('dialog').getByRole('button', { name: 'Run', exact: true }).click();
  await page.getByRole('row', { name: /Ad hoc, region=south.*succeeded/ }).waitFor();
  await page.goto(`http://${listen}/reports/sales/3`);
  for (const text of ['Sales in the south', 'As of 2026-03-01', 'This is an ad hoc run']) await page.getByText(text).waitFor();
  await page.goto(`http://${listen}/reports/sales`);
  await page.getByRole('heading', { name: 'Sales in the north' }).waitFor();

  for (const [run, padding, text] of [
    [4, 6e6, /Open the attachment/],
    [5, 8e6, /larger than 7 MiB/],
  ] as const) {
    await regent('jobs edit', 'sales', '--param', `padding=${padding}`);
    await regent('jobs run', 'sales', '--wait');
    const large = await until('the mail arrives', () => smtp.mails.find((each) => each.text?.includes(`/sales/${run}`)), 120_000);
    assert.match(large.text ?? '', text);
  }
  assert.ok(!smtp.mails.some(({ text }) => text?.includes('/sales/3')), 'the ad hoc run is not mailed');
  assert.deepEqual(
    webhook.posts.flatMap(({ events }) => events.filter(({ job }) => job)),
    [],
  );
});
