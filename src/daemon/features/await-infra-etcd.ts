import { setTimeout as delay } from 'node:timers/promises';
import { accepts } from '../../util/accepts.ts';

const retryMs = 250;

/** Waits until a member listens. systemd restarts a daemon that exits without a pause, which would keep a core busy during an outage. */
export async function awaitInfraEtcd(endpoints: readonly string[] = []): Promise<void> {
  const members = endpoints.map((endpoint) => new URL(endpoint));
  const listens = ({ hostname, port, protocol }: URL): Promise<boolean> =>
    accepts(hostname, Number(port || (protocol === 'https:' ? 443 : 80)));
  for (let attempt = 0; members.length > 0 && !(await Promise.all(members.map(listens))).includes(true); attempt += 1) {
    if (attempt === 0) process.stderr.write(`regent: waiting for the infra etcd at ${endpoints.join(', ')}\n`);
    await delay(retryMs);
  }
}
