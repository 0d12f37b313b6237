/** Checks issued certificates with OpenSSL's parser and a mutual TLS handshake. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { describe, test } from 'node:test';
import { openEtcdAuthority } from '../../../../src/adapters/etcd/authority.ts';
import { issueCertificate, makeTlsAuthority } from '../../../../src/adapters/tls/authority.ts';
import { memorySecrets } from '../../../support/memory-secrets.ts';

const dayMs = 24 * 3_600_000;

describe('a certificate', () => {
  const authority = makeTlsAuthority('etcd of c');
  const trusted = new X509Certificate(authority.certificate);

  test('has the requested names, lifetime and usage, and is signed by the CA', () => {
    const { certificate } = issueCertificate(authority, {
      subject: 'c-s0-g1-i1',
      names: ['10.60.0.1', '10.60.0.1.etcd'],
      uses: ['server', 'client'],
      validForMs: dayMs,
    });
    const read = new X509Certificate(certificate);
    assert.ok(read.checkIssued(trusted) && read.verify(trusted.publicKey));
    assert.equal(read.subject, 'CN=c-s0-g1-i1');
    assert.equal(read.subjectAltName, 'IP Address:10.60.0.1, DNS:10.60.0.1.etcd');
    assert.deepEqual(read.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
    assert.ok(!read.ca && trusted.ca);
    const leftMs = read.validToDate.getTime() - Date.now();
    assert.ok(leftMs <= dayMs && leftMs > dayMs - 60_000, String(leftMs));
  });

  test('has no expiry by default if its CA has none', () => {
    const { certificate } = issueCertificate(authority, { subject: 'c', uses: ['client'] });
    for (const text of [certificate, authority.certificate])
      assert.equal(new X509Certificate(text).validToDate.toISOString(), '9999-12-31T23:59:59.000Z');
  });

  test('authenticates a TLS connection, while one from another CA does not', async () => {
    const member = issueCertificate(authority, { subject: 'm', names: ['m.etcd'], uses: ['server', 'client'], validForMs: dayMs });
    const server = createServer(
      { cert: member.certificate, key: member.privateKey, ca: authority.certificate, requestCert: true, rejectUnauthorized: true },
      (socket) => socket.end('hello'),
    );
    server.on('tlsClientError', () => undefined);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const readGreeting = async (client: { readonly certificate: string; readonly privateKey: string }): Promise<string> => {
      const socket = connect({
        port,
        host: '127.0.0.1',
        servername: 'm.etcd',
        ca: authority.certificate,
        cert: client.certificate,
        key: client.privateKey,
      });
      let received = '';
      // A rejected connection is reset, or closed without data.
      for await (const chunk of socket.on('error', () => undefined)) received += String(chunk);
      return received;
    };
    try {
      assert.equal(await readGreeting(issueCertificate(authority, { subject: 'c', uses: ['client'] })), 'hello');
      const stranger = issueCertificate(makeTlsAuthority('etcd of c'), { subject: 'c', uses: ['client'] });
      assert.equal(await readGreeting(stranger).catch(() => ''), '');
    } finally {
      server.close();
    }
  });
});

describe('the CA of the cluster etcd', () => {
  test('is the same for all daemons', async () => {
    const store = memorySecrets();
    const [one, other] = [await openEtcdAuthority('c', store), await openEtcdAuthority('c', store)];
    assert.equal(one.certificate, other.certificate);
  });

  test('is not created while containers exist, because their etcd was started without it', async () => {
    const store = memorySecrets();
    const intent = {
      taskId: 'c-s0-g1-i1',
      slot: 0,
      incarnation: 1,
      agentId: 'a',
      hostname: 'a',
      replaces: null,
      address: null,
      containerId: null,
      hostKeyFingerprint: null,
      etcdStarted: true,
      initialCluster: null,
    };
    const load = async () => ({ ...(await store.load()), intents: [intent] });
    await assert.rejects(openEtcdAuthority('c', { ...store, load }), {
      code: 'REGENT_OLDER_CONTAINERS',
      next: 'Run `./regent down`, then start the cluster again. Files in /shared stay.',
    });
    const { certificate } = await openEtcdAuthority('c', store);
    assert.equal((await openEtcdAuthority('c', { ...store, load })).certificate, certificate, 'an existing CA is used');
  });
});
