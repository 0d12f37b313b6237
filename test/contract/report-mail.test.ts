/** Mailed reports, with the real decisions and a real SMTP server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SMTPServerOptions } from 'smtp-server';
import { stringify } from 'yaml';
import { parseNotifyConfig } from '../../src/adapters/notify/destinations.ts';
import { send } from '../../src/adapters/notify/send.ts';
import { readReport } from '../../src/adapters/ssh/jobs.ts';
import { createReportMailer } from '../../src/daemon/notifications/report-mailer.ts';
import type { Job } from '../../src/domain/jobs/job.ts';
import { Ledger } from '../../src/domain/jobs/ledger.ts';
import { applyRequest, type JobRequest } from '../../src/domain/jobs/requests.ts';
import { emptyOutbox, planDeliveries, type Attempt } from '../../src/domain/notifications/outbox.ts';
import { letterOf } from '../../src/domain/notifications/render.ts';
import released from '../fixtures/cluster-0.6.0/jobs.json' with { type: 'json' };
import { startMailServer } from '../support/receivers.ts';

const html = '<p>报告</p>'.repeat(10_000);
const base64 = Buffer.from(html).toString('base64');
const rejection = Object.assign(new Error('no'), { responseCode: 550 });

async function start(unsentTo: readonly string[], options: SMTPServerOptions = {}, warnings: readonly string[] = []) {
  const smtp = await startMailServer(options);
  const { recipientOf } = await parseNotifyConfig(stringify({ mail: { ...smtp.config, 'report-domains': 'Example.org' } }));
  const job = released[0] as Job;
  const scheduler = {
    isAvailable: true,
    lastLedger: new Ledger({ head: 1, renames: [] }, [{ ...job, runs: job.runs.map((run) => ({ ...run, unsentTo, warnings })) }]),
    async submit(request: JobRequest): Promise<Ledger> {
      assert.ok(this.isAvailable);
      return (this.lastLedger = new Ledger(this.lastLedger.state, applyRequest(this.lastLedger.jobs, request, 0)));
    },
  };
  const mailer = createReportMailer({ scheduler, readReport: async () => ({ base64 }) }, send);

  /** Runs the planner for a virtual hour, and returns the codes of its events. */
  async function work(): Promise<readonly string[]> {
    const codes: string[] = [];
    const attempts: Attempt[] = [];
    for (let nowMs = 0, outbox = emptyOutbox(0); nowMs < 3_600_000; nowMs += 2_000) {
      const observation = { nowMs, id: '', random: 0, destinations: ['ops'], findings: {}, reports: mailer.waiting() };
      const plan = planDeliveries(outbox, attempts.splice(0), observation);
      outbox = plan.outbox;
      codes.push(...plan.events.map(({ code }) => code));
      for (const { report = assert.fail(), ...delivery } of plan.deliveries) {
        const letter = letterOf(delivery.message, { cluster: 'demo', url: 'https://example.org/', secrets: [] });
        const failure = await mailer.deliver(report, recipientOf(report.to), letter, delivery).catch(() => ({ reason: 'unavailable' }));
        attempts.push({ ...delivery, label: '', failure });
      }
    }
    return codes;
  }
  return { smtp, scheduler, work, run: () => scheduler.lastLedger.jobs[0]?.runs[0], [Symbol.dispose]: smtp[Symbol.dispose] };
}

test('a report is mailed once, even while the ledger cannot record that', async () => {
  using scene = await start(['ana@EXAMPLE.org']);
  scene.scheduler.isAvailable = false;
  assert.deepEqual(await scene.work(), ['notify.failed']);
  scene.scheduler.isAvailable = true;
  assert.deepEqual([await scene.work(), scene.smtp.mails.length, scene.run()?.unsentTo], [['notify.sent'], 1, undefined]);
  const {
    subject,
    text = '',
    attachments: [file],
  } = scene.smtp.mails[0] ?? assert.fail();
  assert.deepEqual([subject, file?.filename], ['[demo] Report "sales" for 2027-01-02 17:56 (Europe/Berlin)', 'sales-2027-01-02.html']);
  assert.match(text, /https:\/\/example.org\/reports\/sales\/1-\w{8}\s*$/);
  assert.equal(Buffer.from(file?.content as ArrayBuffer).toString(), html);
});

test('an unlisted domain and an unknown mailbox are given up with a warning, and hold up nobody', async () => {
  using scene = await start(['a@sub.example.org', 'gone@example.org', 'ana@example.org'], {
    onRcptTo: ({ address }, _, done) => done(address.startsWith('gone') ? rejection : null),
  });
  assert.deepEqual(await scene.work(), ['notify.failed', 'notify.failed', 'notify.sent', 'notify.dropped', 'notify.dropped']);
  assert.equal(scene.smtp.mails.length, 1);
  assert.match(scene.run()?.warnings?.join() ?? '', /to a@sub.* only to example.org.* to gone@.*550/);
});

test('a mail says that its run has a warning, but not its text, and not that another recipient was given up', async () => {
  using warned = await start(['ana@example.org'], {}, ['a thread failed in cell 2: KeyError: account-4711']);
  await warned.work();
  const { subject = '', text = '' } = warned.smtp.mails[0] ?? assert.fail();
  assert.match(subject, /, with a warning$/);
  assert.match(text, /may be incomplete[^]*Open the attachment/);
  assert.doesNotMatch(subject + text, /account-4711/);

  using clean = await start(['ana@example.org'], {}, ['the report was not mailed to gone@example.org: 550']);
  await clean.work();
  assert.doesNotMatch(clean.smtp.mails[0]?.text ?? assert.fail(), /warning/);
});

test("three refused recipients leave the run's own warning in place", async () => {
  const recipients = ['a@example.org', 'b@example.org', 'c@example.org'];
  using scene = await start(recipients, { onRcptTo: (_address, _session, done) => done(rejection) }, ['a thread failed']);
  await scene.work();
  assert.match(scene.run()?.warnings?.join() ?? '', /^a thread failed,.* to a@.* to b@.* to c@/);
});

test('a server that rejects the attachment, or keeps deferring it, gets the link', async () => {
  for (const [status, refusals] of [
    [552, 1],
    [452, 6],
  ] as const) {
    using scene = await start(['ana@example.org'], {
      onRcptTo(_address, _session, done): void {
        scene.smtp.refuse = scene.smtp.refused.length < refusals ? status : null;
        done();
      },
    });
    assert.deepEqual([(await scene.work()).at(-1), scene.smtp.mails[0]?.attachments], ['notify.sent', []]);
    assert.match(scene.smtp.mails[0]?.text ?? '', /has refused the file/);
  }
});

test('a report is read past a dead container and one of 0.6.0, and is absent only if all have answered', async () => {
  const read = (...kinds: string[]) =>
    readReport(
      async (node) => (node.taskId === 'dead' ? assert.fail() : node.taskId === 'old' ? null : { base64 }),
      kinds.map((taskId) => ({ taskId, address: '' })),
      'result',
      'url',
    );
  assert.deepEqual(await read('dead', 'old', 'new'), { base64 });
  assert.ok('absence' in (await read('old')));
  await assert.rejects(read('dead', 'old'));
  await assert.rejects(read());
});
