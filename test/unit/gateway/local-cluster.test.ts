import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findLocalCluster } from '../../../src/gateway/local-cluster.ts';
import { localFiles } from '../../contract/gateway/local-files.ts';

test('a local cluster provides the options of its own gateway, but only for its own etcd', () => {
  localFiles.set('demo/service/gateway/run', 'exec gateway --etcd https://a:1,https://b:1 --etcd-ca /ca --signer=KEY --pool 10.0.0.0/8\n');
  for (const etcd of ['https://a:1,https://b:1', 'http://a:1,http://b:1']) {
    const options = findLocalCluster('demo', etcd) ?? assert.fail(etcd);
    assert.deepEqual(
      [options.etcd, options['etcd-ca'], options['etcd-login'], options.signer, options.pool],
      ['https://a:1,https://b:1', '/ca', undefined, 'KEY', '10.0.0.0/8'],
    );
  }
  assert.equal(findLocalCluster('demo', 'https://other:1'), null);
});

test('neither an unknown name nor a path finds a cluster', () => {
  localFiles.set('../elsewhere/service/gateway/run', 'exec gateway --etcd https://a:1 --signer=KEY --pool 10.0.0.0/8\n');
  for (const name of ['unknown', '../elsewhere']) assert.equal(findLocalCluster(name, 'http://a:1'), null, name);
});
