/** A child process that holds the daemon lock. It prints `acts` while it is active, and the reason when it is deposed. */
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { acquireLease } from '../../support/daemon-lease.ts';

const [endpoint = '', keyFile = '', leaseTtlSeconds = ''] = process.argv.slice(2);
const store = createClusterStore({ endpoints: [endpoint], clusterName: 'contract', keyFile });
const print = (line: string): void => void process.stdout.write(`${line}\n`);
await acquireLease(store, {
  normalMs: Number(leaseTtlSeconds) * 1_000,
  onDeposed: (why) => {
    print(`deposed: ${why}`);
    process.exit(1);
  },
});
setInterval(() => {
  if (store.holdsLease()) print('acts');
}, 10);
