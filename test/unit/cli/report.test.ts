// @tags linux
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { openRecording, recordingLines } from '#inspector/recording.ts';
import { makeKeyPair } from '../../../src/adapters/ssh/key-ring.ts';
import { makeTlsAuthority } from '../../../src/adapters/tls/authority.ts';
import { report } from '../../../src/cli/commands/report.ts';
import { recordingStartIn } from '../../../src/cli/report/incident.ts';
import { passwordsIn, passwordsOf, redact } from '../../../src/cli/report/redact.ts';
import { createOutput } from '../../../src/util/output.ts';
import { assertSections, missingFrom } from '../../support/report.ts';
import { tracesIn } from '../../cluster/rig/find-secrets.ts';
import { makeFeed, manualClock } from '../inspector/parts.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-report-'));
process.env['XDG_CACHE_HOME'] = folder;
after(() => rmSync(folder, { recursive: true }));

let files = 0;
function file(content: string): string {
  const path = join(folder, String((files += 1)));
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

async function printed(options: Record<string, unknown>, path = '-'): Promise<string> {
  let text = '';
  const stream = { write: (more: string) => (text += more) };
  const output = createOutput({ json: options['json'] === true, quiet: true, redraw: false }, stream, stream);
  assert.equal(await report({ timeout: '60s', ...options }, output, [path]), 0);
  return text;
}

async function withDaemon<T>(respond: RequestListener, work: (socket: string) => Promise<T>, history = {}): Promise<T> {
  const socket = join(folder, `${(files += 1)}.sock`);
  const server = createServer((request, response) =>
    /^\/v1\/(status|history)$/.test(request.url ?? '')
      ? response.end(JSON.stringify({ name: 'ops', containers: [], decisions: [], failovers: [], ...history }))
      : respond(request, response),
  );
  await once(server.listen(socket), 'listening');
  return work(socket).finally(() => server.close().closeAllConnections());
}

test('unknown secrets are recognized by their context', () => {
  const lines = [
    'GET /lab?token=SECRET&next=1',
    'pip install --index-url https://me:SECRET@pypi.example.org/simple',
    'git+https://SECRET@git.example.org/a.git',
    'https_proxy=http://me:SECRET/x@SECRET"#@proxy:3128',
    'proxy me:SECRET@proxy.example.org:3128 refused',
    'rest:https://me:SECRET@backup.example.org/',
    '--zk=zk://regent:SECRET@a:2181,b:2181/mesos',
    'https://s3.example.org/a?X-Amz-Signature=SECRET&sig=SECRET',
    'JUPYTER_TOKEN=SECRET AWS_SECRET_ACCESS_KEY=SECRET RESTIC_PASSWORD="a SECRET"',
    'etcdctl --password SECRET',
    'password: SECRET',
    'Authorization: Basic SECRET',
    'Cookie: a=b; session=SECRET',
    'GET https://files.example.org/a.deb?X-Goog-Credential=SECRET&code=SECRET&jwt=SECRET',
    'Looking in indexes: https://dl.example.org/SECRETSECRET/team/simple/'.replaceAll('SECRET', 'hunter'),
    'https_proxy=me:SECRET@proxy',
    "{'password': 'a SECRET', 'AWS_SECRET_ACCESS_KEY': 'SECRET'}",
    "export RESTIC_PASSWORD='a SECRET' SECRET_KEY=SECRET DB_PASS=SECRET",
    'aws_secret_access_key = SECRET',
    'AWS_SESSION_TOKEN: SECRET',
    'X-Api-Key: SECRET',
    'etcdctl --user=root:SECRET, curl -u me:SECRET',
    'etcdctl --user root:SECRET',
    'ETCDCTL_USER=root:SECRET etcdctl get a',
    `export ETCDCTL_USER="root:a SECRET"; etcdctl --user 'root:a SECRET'`,
    JSON.stringify({ argv: ['etcdctl', '--user', 'root:SECRET'], env: { ETCDCTL_USER: 'root:SECRET' } }),
    JSON.stringify({ command: 'ETCDCTL_USER="root:SECRET" etcdctl' }),
    JSON.stringify({ argv: ['etcdctl', '--password', 'SECRET'] }),
    // The line is cut inside the password.
    `${'x '.repeat(2_038)}http://me:SECRET-${'y'.repeat(99)}@proxy:1`,
    JSON.stringify({ password: 'a "SECRET', jupyterToken: 'SECRET', inner: JSON.stringify({ secret: 'SECRET' }) }),
  ];
  for (const line of lines) assert.doesNotMatch(redact(line.replace(/\bSECRET\b/g, 'hunter'), []), /hunter/, line);
});

test("Regent's tokens and keys are recognized without any context", () => {
  const secrets = {
    token: randomBytes(32).toString('hex'),
    password: randomBytes(24).toString('hex'),
    wireguard: `aZ0${randomBytes(32).toString('base64').slice(3)}`,
    withoutDigits: `${'aZ+'.repeat(14)}A=`,
    urlSafe: `pypi-${'aBc1-DeF_'.repeat(4)}`,
    ssh: makeKeyPair('test').privateKey,
    tls: makeTlsAuthority('test').privateKey,
  };
  for (const [name, secret] of Object.entries(secrets))
    for (const text of [secret, JSON.stringify(secret), btoa(secret), secret.replaceAll('\n', '\n12:00 host1 daemon: ')]) {
      assert.notDeepEqual(tracesIn(secrets, { text }, []), [], name);
      assert.deepEqual(tracesIn(secrets, { text: redact(text, []) }, []), [], name);
    }
});

test('what support needs stays readable', () => {
  const text = [
    '{"url":"https://192.0.2.1:443/lab","host":"admin@192.0.2.11:22","taskId":"lab-s1-g22-i1","code":"token.rotated"}',
    'backup-password-file  /var/lib/regent/lab2/restored/backup-password-file',
    'framework 3f2b8a1c-9d4e-4c7a-8b1f-2a6d9e0c5b73 at zk://a:2181/mesos',
    'agent 3f2b8a1c-9d4e-4c7a-8b1f-2a6d9e0c5b73-S0 at http://192.0.2.1:5050/api/v1/scheduler',
    '-----BEGIN PRIVATE KEY-----',
  ];
  assert.deepEqual(redact([...text, 'the next line'].join('\n'), []).split('\n'), text.with(-1, '[redacted]').concat('the next line'));
});

test("the passwords in the settings' URLs and files are removed from any line, also from an error", async () => {
  const settings = {
    'egress-proxy': 'http://me:pro%21xy-word@proxy:3128',
    'backup-password-file': file('correct horse battery\n'),
    'backup-credentials-file': file('AWS_DEFAULT_REGION=eu-west-1\nAWS_SECRET_ACCESS_KEY="bucket-word"\n'),
    'infra-etcd-login': file('regent:etcd"word\n'),
    'mesos-secret-file': file('mesos-word'),
  };
  const line = JSON.stringify(['pro!xy-word', 'password=correct horse battery', 'bucket-word', 'etcd"word', 'mesos-word', 'eu-west-1']);
  const body = `${JSON.stringify({ line })}\n${JSON.stringify({ error: { code: 'REGENT_UNEXPECTED', message: line } })}\n`;
  const text = await withDaemon(
    ({ url }, response) => response.end(url === '/v1/settings' ? JSON.stringify({ settings }) : body),
    (socket) => printed({ socket }),
  );
  assertSections(text, { settings: /egress-proxy +http:\/\/\S+@proxy:3128/, 'daemon log': /eu-west-1/ });
  assert.match(missingFrom(text), /daemon log: .*eu-west-1/);
  assert.doesNotMatch(text, /xy-word|horse|bucket-word|etcd\W+word|mesos-word/);
  assert.ok(passwordsOf({ 'oidc-secret-file': file('client-word\n') }).includes('client-word'));
  assert.deepEqual(passwordsOf({ 'backup-password-file': '/dev/zero', 'mesos-secret-file': folder }), []);
});

test('a password is removed even if its setting is invalid, or if it stands in place of its file', async () => {
  const keys = {
    hosts: 'a,b,c',
    'ssh-config': file('ProxyCommand false\n'),
    'egress-proxy': `me:hunter/"hunter ${'long '.repeat(20)}@proxy`,
    'infra-etcd-login': 'regent:hunter',
    'mesos-package': 'https://files.example.org/mesos.deb?download=hunter',
  };
  const text = await printed({ config: file(JSON.stringify({ name: `r${process.pid}`, ...keys })) });
  assertSections(text, { "this command's settings": /^egress-proxy .*@proxy$/m, doctor: /egress-proxy.*not allowed/ });
  assert.doesNotMatch(text, /hunter/);
});

test('the secrets of the environment and of the requirements file are removed from any line', () => {
  const environment = { RESTIC_PASSWORD: 'restic-word', PIP_INDEX_URL: 'https://me:index-word@a/', HOME: '/home/operator' };
  const requirements = file('--index-url https://me:wheel-word@a/simple\n');
  const passwords = [...passwordsIn(environment), ...passwordsOf({ requirements })];
  assert.equal(redact('restic-word index-word wheel-word /home/operator', passwords), `${'[redacted] '.repeat(3)}/home/operator`);
});

test('a password that is a common word does not hide the context of another', () => {
  assert.doesNotMatch(redact('password=hunter {"secret":"hunter"}', ['password', 'secret']), /hunter/);
});

test('a log that stalls keeps its lines, and a route that an earlier release lacks names the fix', async () => {
  const text = await withDaemon(
    ({ url }, response) => (url === '/v1/settings' ? response.writeHead(404).end() : response.write('{"line":"last words"}\n')),
    (socket) => printed({ socket, timeout: '3s' }),
  );
  assertSections(text, { history: /^No failover of ops/, 'daemon log': /^last words/ });
  for (const reason of [/daemon log: no answer within 3 s/, /settings: .*earlier release.* Upgrade/, /doctor: .*not checked/])
    assert.match(missingFrom(text), reason);
});

test('the latest incident is described, and its recording opens from the report without its secrets', async () => {
  const feed = makeFeed(manualClock());
  feed.append({ type: '@inspector.decision', sentence: 'cannot reach "http://me:hunter@proxy:1"' });
  const incidents = [6, 7].map((id) => ({ id, startMs: 0, cause: `cause ${id}`, hostnames: {}, downtimeMs: 0, recordingBytes: 1 }));
  const path = join(folder, 'incident.txt');
  await withDaemon(
    ({ url }, response) =>
      url === '/v1/history/recording?id=7' ? response.end([...(recordingLines(feed) ?? [])].join('')) : response.writeHead(404).end(),
    (socket) => printed({ socket }, path),
    { incidents },
  );
  const text = readFileSync(path, 'utf8');
  assertSections(text, { history: /Z +7 +degraded .*cause 7/, 'latest incident': /^\{"id":7.*\n\S+Z cannot reach/ });
  assert.doesNotMatch(text, /hunter/);
  const { state } = await openRecording(path, undefined, await recordingStartIn(path));
  assert.equal(state.decisions[0]?.sentence.startsWith('cannot reach "http://[redacted]@proxy'), true);
  await assert.rejects(recordingStartIn(file('Regent report of 2030')), { code: 'REGENT_USAGE', message: /has no recording/ });
});

test('with every host unreachable, the report has the values of the file, and says what is missing', async () => {
  const keys = { hosts: 'a,b,c', 'floating-address': 'none', 'ssh-config': file('ProxyCommand false\n'), 'egress-proxy': 'u:pw@proxy:1' };
  const text = await printed({ config: file(`# root password is hunter\n${JSON.stringify({ name: `r${process.pid}`, ...keys })}`) });
  assertSections(text, { versions: /^Regent/, "this command's settings": /^hosts +a,b,c$/m, doctor: /^error +preflight/ });
  for (const title of ['status', 'events', 'history', 'settings', 'daemon log', 'all logs'])
    assert.match(missingFrom(text), new RegExp(`^  ${title}: cannot read the deployment`, 'm'));
  assert.doesNotMatch(text, /hunter|u:pw/);
});

test('without a daemon, a private file is still written, but never over another', async () => {
  const [path, socket] = [join(folder, 'report.txt'), join(folder, 'absent.sock')];
  const { missing } = JSON.parse(await printed({ socket, json: true }, path)) as { missing: { section: string; reason: string }[] };
  assert.match(missing.find(({ section }) => section === 'status')?.reason ?? '', /not responding/);
  assert.equal(statSync(path).mode & 0o777, 0o600);
  const written = readFileSync(path, 'utf8');
  assert.match(missingFrom(written), /status: .*not responding/);
  await assert.rejects(printed({ socket }, path), { code: 'REGENT_USAGE', message: /already exists/ });
  assert.equal(readFileSync(path, 'utf8'), written);
});
