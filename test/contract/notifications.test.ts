// @tags ci
/** Notifications against a real webhook and SMTP server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { stringify } from 'yaml';
import { parseNotifyConfig } from '../../src/adapters/notify/destinations.ts';
import { send } from '../../src/adapters/notify/send.ts';
import { issueCertificate, makeTlsAuthority } from '../../src/adapters/tls/authority.ts';
import { splice } from '../../src/api/splice.ts';
import { createNotifier } from '../../src/daemon/notifications/notifier.ts';
import { letterOf } from '../../src/domain/notifications/render.ts';
import type { IncidentRecord } from '../../src/ports/incident-store.ts';
import { until } from '../support/deadline.ts';
import { startMailServer, startReceivers, startWebhook } from '../support/receivers.ts';

const sender = { cluster: 'demo', url: 'https://example.org/jupyter/lab', secrets: ['hunter22'] };
const problem = { code: 'job.failed', title: 'Job "报告" failed', detail: 'hunter22 ``` <!here> @all &\r\nBcc: x', path: 'reports/r' };
const letter = letterOf({ id: 'id-1', atMs: 0, notices: [problem] }, sender);
const authority = makeTlsAuthority('test');
const issued = issueCertificate(authority, { subject: 'test', names: ['127.0.0.1', '127.0.0.2'], uses: ['server'] });
const tls = { cert: issued.certificate, key: issued.privateKey };
const ca = authority.certificate;

const sendTo = async (config: object, timeoutMs?: number) =>
  send((await parseNotifyConfig(stringify(config))).destinations[0] ?? assert.fail(), letter, timeoutMs);
const reasonOf = async (config: object, timeoutMs?: number): Promise<string> => (await sendTo(config, timeoutMs))?.reason ?? 'sent';

function startNotifier(t: TestContext, file: string, records = new Map<IncidentRecord, Buffer | null>(), isActive = true) {
  const store = {
    holdsLease: () => isActive,
    readIncidentRecord: async (record: IncidentRecord) => records.get(record) ?? null,
    writeIncidentRecords: async (written: ReadonlyMap<IncidentRecord, Buffer | null>) =>
      written.forEach((bytes, key) => records.set(key, bytes)),
  };
  const notifier = createNotifier({ file, store, sender: () => sender, emit: () => undefined, find: () => ({ jobs: { a: { problem } } }) });
  notifier.actor.start();
  t.after(() => notifier.actor.stop());
  return { ...notifier, records };
}

test("a notebook's text stays text in the chat and in the mail, and its secrets are masked", async (t) => {
  using receivers = await startReceivers();
  startNotifier(t, receivers.file);
  const { post, mail } = await receivers.received('job.failed');
  const link = 'https://example.org/jupyter/reports/r';
  assert.deepEqual(post.text.split('\n'), [
    '[demo] Job `报告` failed',
    '```',
    "*** ''' &lt;!here&gt; @\u200ball &amp; Bcc: x",
    '```',
    link,
  ]);
  assert.equal(post.headers['idempotency-key'], post.id);
  assert.deepEqual([mail.subject, mail.html, mail.bcc], ['[demo] Job "报告" failed', undefined, undefined]);
  assert.deepEqual(mail.text?.trim().split(/\r?\n/), ['Job "报告" failed', '    *** ``` <!here> @all & Bcc: x', link]);
});

test('the next daemon repeats a refused message with its id, but not to a destination that has it', async (t) => {
  using receivers = await startReceivers();
  const { webhook, smtp, file } = receivers;
  webhook.refuse = (response) => response.writeHead(503).end(webhook.url);
  const first = startNotifier(t, file);
  assert.match(await until('the failure is shown', () => first.errors()[0]), /^webhook 1 at [\d.:]+ HTTP status 503 Service Unavailable$/);
  await until('the mail is recorded', () => first.records.get('notifications')?.includes('"doneFor":["'));
  first.actor.stop();
  webhook.refuse = null;
  const second = startNotifier(t, file, first.records);
  assert.equal((await receivers.received('job.failed')).post.id, webhook.refused[0]?.id);
  await until('the failure is cleared', () => second.errors().length === 0);
  assert.equal(smtp.mails.length, 1);
});

test('a deposed daemon sends nothing, and a corrected file applies without a restart', async (t) => {
  using receivers = await startReceivers();
  const { file } = receivers;
  await assert.rejects(startNotifier(t, file, new Map(), false).test(), { code: 'REGENT_DEPOSED' });
  chmodSync(file, 0o644);
  const { errors } = startNotifier(t, file);
  assert.match(await until('the failure is shown', () => errors()[0]), /can be read by others/);
  writeFileSync(file, `${readFileSync(file, 'utf8')}jupyter-url: https://example.com/team/lab?token=abc\n`);
  chmodSync(file, 0o600);
  assert.equal((await receivers.received('job.failed')).event.url, 'https://example.com/team/reports/r');
});

test('Retry-After is read in both forms, a redirect is not followed, and a hanging webhook times out', async () => {
  using webhook = await startWebhook();
  const config = { webhook: webhook.url };
  for (const [after, retryAfterMs] of Object.entries({ 90: 90_000, 'Thu, 01 Jan 2015 00:02:00 GMT': 120_000, soon: 0 })) {
    webhook.refuse = (response) => response.writeHead(429, { 'retry-after': after, date: 'Thu, 01 Jan 2015 00:00:00 GMT' }).end();
    assert.partialDeepStrictEqual(await sendTo(config), { retryAfterMs, isRejected: false });
  }
  webhook.refuse = (response) => response.writeHead(307, { location: webhook.url }).end();
  assert.match(await reasonOf(config), /307/);
  assert.equal(webhook.refused.length, 4);
  webhook.refuse = () => undefined;
  assert.match(await reasonOf(config, 100), /no answer/);
});

test('a webhook needs a trusted certificate, takes a login, and can be reached through a proxy', async (t) => {
  using webhook = await startWebhook(tls);
  assert.match(await reasonOf({ webhook: webhook.url }), /certificate/);
  assert.equal(await reasonOf({ webhook: webhook.url.replace('//', '//a:b%40c@'), ca }), 'sent');
  assert.equal(webhook.posts[0]?.headers.authorization, `Basic ${btoa('a:b@c')}`);
  const logins: unknown[] = [];
  const proxy = createServer().on('connect', ({ headers }, socket) => {
    logins.push(headers['proxy-authorization']);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    splice(socket, connect(Number(new URL(webhook.url).port), '127.0.0.1'));
  });
  t.after(() => proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  assert.equal(
    await reasonOf({ webhook: webhook.url, ca, proxy: `http://u:p@127.0.0.1:${(proxy.address() as AddressInfo).port}` }),
    'sent',
  );
  assert.deepEqual(logins, [`Basic ${btoa('u:p')}`]);
});

test('a password goes to another host only over verified TLS', async () => {
  for (const secure of [false, true]) {
    using smtp = await startMailServer({ ...tls, secure }, '127.0.0.2');
    assert.match(await reasonOf({ mail: smtp.config }), /certificate/);
    assert.match(await reasonOf({ mail: { ...smtp.config, password: 'other' }, ca }), /wrong password/);
    assert.equal(await reasonOf({ mail: smtp.config, ca }), 'sent');
  }
  using plain = await startMailServer({ disabledCommands: ['STARTTLS'], allowInsecureAuth: true, authOptional: true }, '127.0.0.2');
  assert.match(await reasonOf({ mail: plain.config }), /STARTTLS/);
});

test("a mail server's rejection differs from its outage", async () => {
  using smtp = await startMailServer();
  for (const status of [451, 554]) {
    smtp.refuse = status;
    assert.equal((await sendTo({ mail: smtp.config }))?.isRejected, status === 554);
  }
  using hanging = await startMailServer({ onMailFrom: () => undefined });
  assert.match(await reasonOf({ mail: hanging.config }, 500), /no answer/);
  using closing = await startMailServer({ onConnect: (_, done) => done(new Error('too busy')) });
  assert.match(await reasonOf({ mail: closing.config }), /too busy/);
});

test('an invalid file is refused without quoting it', async () => {
  const mail = 'mail:\n  server: smtp://example.org\n  from: a@example.org\n';
  for (const [text, expected] of [
    ['', /must be a YAML mapping/],
    ['https://example.org/hunter22', /must be a YAML mapping/],
    ['webhooks: hunter22', /no other keys than webhook,/],
    ['webhook: []', /1 to 20/],
    ['webhook: example.org/hunter22', /starts with http/],
    ['webhook: "hunter22', /line 1 /],
    ['webhook: https://example.org\nca: /hunter22.pem', /PEM/],
    ['webhook: {url: https://example.org, format: hunter22}', /one of json, teams/],
    [`${mail}  report-domains: '*.hunter22'`, /plain names/],
    [mail, /mail.to needs a value/],
    [`${mail}  to: "b@example.org\\nBcc: hunter22"`, /plain address/],
    [`${mail}  to: b@example.org, b@example.org`, /twice/],
    [`${mail}  password: hunter22`, /mail.user needs/],
    [`${mail}  password: !hunter22`, /line 4 /],
    [`${mail}\tpassword: hunter22`, /line 4 is indented with a tab/],
    [`${mail}  \tpassword: hunter22`, /line 4 is indented with a tab/],
    ['mail:\r\n\tpassword: hunter22', /line 2 is indented with a tab/],
    ['webhook:\n\t- https://example.org/hunter22', /line 2 is indented with a tab/],
    ['mail:\n\u00A0\u00A0password: hunter22', /line 2 is indented with a non-breaking space/],
    [`${mail} password: hunter22`, /line 4 is not aligned/],
    [`${mail}  from: hunter22`, /line 4 repeats a key/],
    [`${mail}---\nwebhook: hunter22`, /line 4 starts a second document/],
    [`${mail}  password: *hunter22`, /starts with \*/],
    ['mail: {server: "smtp://a:hunter22@example.org"}', /only a host and a port/],
    ['mail: {server: "smtp+insecure://example.org", user: a, password: hunter22}', /a login needs smtp:\/\/ or smtps:/],
  ] as const)
    await assert.rejects(parseNotifyConfig(text), ({ message }: Error) => expected.test(message) && !message.includes('hunter22'), text);
});

test('mail without a login goes to another host only over verified TLS, unless the URL says otherwise', async () => {
  const withoutLogin = { user: undefined, password: undefined };
  for (const options of [{}, { disabledCommands: ['STARTTLS'] }]) {
    using relay = await startMailServer({ ...options, authOptional: true }, '127.0.0.2');
    const mail = { ...relay.config, ...withoutLogin };
    assert.match(await reasonOf({ mail }), /(certificate|STARTTLS).*smtp\+insecure:/);
    assert.deepEqual(relay.mails, []);
    assert.equal(await reasonOf({ mail: { ...mail, server: mail.server.replace('smtp', 'smtp+insecure') } }), 'sent');
    using local = await startMailServer({ ...options, authOptional: true });
    assert.equal(await reasonOf({ mail: { ...local.config, ...withoutLogin } }), 'sent');
  }
  using trusted = await startMailServer({ ...tls, authOptional: true }, '127.0.0.2');
  assert.equal(await reasonOf({ mail: { ...trusted.config, ...withoutLogin }, ca }), 'sent');
  using misnamed = await startMailServer({ ...tls, authOptional: true }, '127.0.0.3');
  assert.match(await reasonOf({ mail: { ...misnamed.config, ...withoutLogin }, ca }), /does not match certificate/);
});

test("webhooks use the site's proxy, except for its exceptions and loopback", async () => {
  const site = { egressProxy: 'http://proxy.example.org:3128', egressNoProxy: ['*.example.org:443'] };
  const { destinations } = await parseNotifyConfig('webhook: [https://example.com, https://chat.example.org, http://localhost:1]', site);
  assert.deepEqual(
    destinations.map(({ target }) => 'url' in target && target.proxy?.origin),
    [site.egressProxy, undefined, undefined],
  );
});

test('a hanging webhook delays no other destination, and is not called again meanwhile', async (t) => {
  using receivers = await startReceivers();
  const { webhook, smtp, file } = receivers;
  webhook.refuse = () => undefined;
  smtp.refuse = 451;
  const { errors } = startNotifier(t, file);
  await until('the mail is deferred', () => smtp.refused[0]);
  smtp.refuse = null;
  await until('the mail arrives', () => smtp.mails[0]);
  assert.deepEqual([webhook.refused.length, errors().filter((error) => error.startsWith('webhook'))], [1, []]);
});

test('a named format selects the body, and Discord is asked to confirm the message', async () => {
  using webhook = await startWebhook();
  webhook.refuse = (response) => response.writeHead(response.req.url?.endsWith('?thread_id=1&wait=true') ? 200 : 400).end();
  assert.equal(await reasonOf({ webhook: [{ url: `${webhook.url}?thread_id=1`, format: 'discord' }] }), 'sent');
  assert.deepEqual(Object.keys(webhook.refused[0] ?? {}), ['content', 'allowed_mentions', 'headers']);
});

test('mail greets with a name, which the operator can choose', async () => {
  const names: string[] = [];
  using smtp = await startMailServer({ onMailFrom: (_, { hostNameAppearsAs }, done) => done(void names.push(hostNameAppearsAs)) });
  for (const helo of [undefined, 'lab.example.org']) await sendTo({ mail: { ...smtp.config, helo } });
  assert.match(names.join(' '), /^[\w.-]+\.[\w-]+ lab\.example\.org$/);
});

test('destinations keep the ids under which 0.6.0 recorded their deliveries', async () => {
  const mail = { server: 'smtp://example.org', from: 'a@example.org', to: 'b@example.org', 'report-domains': 'example.org' };
  const { destinations } = await parseNotifyConfig(stringify({ webhook: 'https://example.org/a', mail }));
  assert.deepEqual(
    destinations.map(({ id }) => id),
    ['1707b211226f', 'f80c0cd35b6e'],
  );
});
