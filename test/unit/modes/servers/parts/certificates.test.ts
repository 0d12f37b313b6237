import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { issueCertificate, makeTlsAuthority } from '../../../../../src/adapters/tls/authority.ts';
import type { Deployment, Host, Secrets } from '../../../../../src/modes/servers/deployment.ts';
import { installCurrentCertificates, seriesFile } from '../../../../../src/modes/servers/parts/certificate-files.ts';
import { certificates, tlsFiles } from '../../../../../src/modes/servers/parts/certificates.ts';
import { browserAuthority, createGatewaySecrets, gatewayPem } from '../../../../../src/modes/servers/parts/gateway-certificate.ts';
import { hostPaths, type HostPaths } from '../../../../../src/modes/servers/paths.ts';
import { divideSecrets } from '../../../../../src/modes/servers/plan/secrets.ts';
import { installFile } from '../../../../../src/util/files.ts';
import { deploymentOf, hostOf } from '../engine-fixtures.ts';

const dayMs = 86_400_000;
const root = mkdtempSync(join(tmpdir(), 'regent-certificates-'));
after(() => rmSync(root, { recursive: true }));

const original = deploymentOf({ floatingAddress: '192.0.2.100' });
const created = (await certificates.createSecrets?.(original, {})) ?? {};
const emptyHost = (): HostPaths => hostPaths('lab', mkdtempSync(join(root, 'host-')));

async function apply(
  paths: HostPaths,
  host: Host,
  deployment: Deployment = original,
  secrets: Secrets = created,
): Promise<readonly string[]> {
  const changes: string[] = [];
  const context = { deployment, host, paths, secrets: divideSecrets(secrets, [certificates])(host) };
  for (const { path, content, mode } of certificates.resources(context).files ?? []) installFile(path, content, mode);
  await certificates.prepare?.({
    ...context,
    run: () => assert.fail('no command is needed'),
    report: (change) => void changes.push(change),
  });
  return changes;
}

function assertValid(file: string, authority: string): void {
  const pem = readFileSync(file);
  const certificate = new X509Certificate(pem);
  assert.ok(certificate.verify(new X509Certificate(authority).publicKey) && certificate.checkPrivateKey(createPrivateKey(pem)), file);
  assert.ok(certificate.validFromDate.getTime() < Date.now() && certificate.validToDate.getTime() > Date.now() + 29 * dayMs, file);
}

test('a host renews its certificates alone, after years without power and after a wrong clock', async (t) => {
  const paths = emptyHost();
  await apply(paths, hostOf(1));
  const { ca, ...files } = tlsFiles(paths);
  const now = Date.now();
  t.mock.timers.enable({ apis: ['Date'], now });
  for (const [day, renewed] of [
    [790, 0],
    [795, 7],
    [3_000, 7],
    [7_300, 7],
    [1, 7],
  ] as const) {
    t.mock.timers.setTime(now + day * dayMs);
    assert.equal(installCurrentCertificates(paths).length, renewed, `day ${day}`);
    for (const file of Object.values(files)) assertValid(file, readFileSync(ca, 'utf8'));
    assertValid(gatewayPem(paths), browserAuthority(original, created) ?? '');
  }
  assert.equal(statSync(files.root).mode & 0o777, 0o600);
  assert.equal(statSync(gatewayPem(paths)).mode & 0o777, 0o640);
});

test('deploying again changes no certificate unless its series is damaged', async () => {
  const paths = emptyHost();
  await apply(paths, hostOf(4, null));
  assert.deepEqual(await apply(paths, hostOf(4, null)), []);
  const { ca, host } = tlsFiles(paths);
  writeFileSync(seriesFile(host), '[{"cert');
  assert.equal((await apply(paths, hostOf(4, null))).length, 1);
  assertValid(host, readFileSync(ca, 'utf8'));
});

test('a host that only runs containers gets no privileged certificate', async () => {
  const paths = emptyHost();
  await apply(paths, hostOf(4, null));
  const present = Object.entries({ ...tlsFiles(paths), https: gatewayPem(paths) }).filter(([, file]) => existsSync(file));
  assert.deepEqual(
    present.map(([name]) => name),
    ['ca', 'host', 'client', 'calico'],
  );
});

test("the browsers' CA survives a host replacement, and changes for a new name", () => {
  assert.deepEqual(createGatewaySecrets({ ...original, hosts: [hostOf(1), hostOf(2), hostOf(4, 3)] }, created), {});
  const named = { ...original, values: { 'host-names': 'lab.example.org' } };
  const authority = browserAuthority(named, { ...createGatewaySecrets(named, created), ...created });
  assert.ok(authority !== null && authority !== browserAuthority(original, created));
});

test("the user's certificate replaces Regent's, and an unusable one is refused", async () => {
  const deployment = { ...original, values: { 'tls-cert': '/cert', 'tls-key': '/key' } };
  const authority = makeTlsAuthority('site');
  const issue = (validForMs: number) => issueCertificate(authority, { subject: 'lab', uses: ['server'], validForMs });
  const [valid, expired] = [issue(90 * dayMs), issue(-60_000)];
  const withFiles = (cert: string, key: string): Secrets => ({ ...created, 'file/tls-cert': btoa(cert), 'file/tls-key': btoa(key) });
  for (const [cert, key, reason] of [
    [valid.certificate, expired.privateKey, /does not match/],
    [expired.certificate, expired.privateKey, /expired/],
    [valid.certificate, '', /missing/],
    ['text', valid.privateKey, /tls-cert/],
  ] as const)
    assert.throws(() => createGatewaySecrets(deployment, withFiles(cert, key)), { code: 'REGENT_USAGE', message: reason });

  const paths = emptyHost();
  await apply(paths, hostOf(1));
  await apply(paths, hostOf(1), deployment, withFiles(valid.certificate.trim(), valid.privateKey));
  assertValid(gatewayPem(paths), authority.certificate);
});
