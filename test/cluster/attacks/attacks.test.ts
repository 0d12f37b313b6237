/** The guarantees of docs/reference/security.md, on one local cluster. Select a topic with --test-name-pattern. */
import { after, describe } from 'node:test';
import { dataFolderAttacks } from '../rig/operations/data-folders.ts';
import { removeCluster, replicated, topic } from '../rig/test-cluster.ts';
import { containerAttacks } from './containers.ts';
import { etcdAttacks } from './etcd.ts';
import { limitTests } from './limits.ts';
import { loginOptions, loginTests } from './logins-cluster.ts';
import { networkAttacks } from './network.ts';

describe('attacks', () => {
  // Only the last topic fails over. For the others, preloading Jupyter would only cost CPU time.
  const options = ['--standby', 'cold'];
  after(removeCluster);

  topic('on the host', [...options, ...replicated], containerAttacks);
  topic('from a data folder', options, dataFolderAttacks);
  topic('beyond the limits', options, limitTests);
  topic('on etcd', options, etcdAttacks);
  topic('over the network', options, networkAttacks);
  topic('with logins', loginOptions, loginTests);
});
