/** Probes the acceptance conditions without access to the agents. */
import { checkConditions } from '../../verify/conditions.ts';
import { staleProcessWarnings } from '../../verify/stale-processes.ts';
import { starvationWarnings } from '../../verify/starvation.ts';
import { conditionTitles } from '../../verify/titles.ts';
import { withRetries } from '../../verify/retries.ts';
import { readPools } from '../../adapters/calico/inventory.ts';
import { Outside } from '../../adapters/outside.ts';
import { ConnectionPool } from '../../adapters/ssh/pool.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { Verification } from '../../api/routes/diagnostics.ts';
import type { DaemonContext } from '../../daemon/context.ts';
import { wordsOf } from '../../domain/errors.ts';
import { observeOverSsh } from '../../verify/ssh-view.ts';

const etcdTimeoutMs = 8_000;

export async function verifyFromDaemon(daemon: DaemonContext): Promise<Verification> {
  const { settings } = daemon;
  const pools = await readPools(infraEtcdFrom(settings.infraEtcd, settings)).catch(wordsOf);
  const canReadCalico = typeof pools !== 'string';
  const notChecked = [
    { id: 'C1', what: 'containers that Mesos does not know' },
    {
      id: 'C2',
      what: canReadCalico
        ? "leaked addresses without this cluster's label"
        : `all of it; the daemon cannot read Calico's datastore: ${pools}`,
    },
    { id: 'C6', what: 'the health of the storage servers' },
    {
      id: 'C9',
      what: `ports other than those of the infra etcd, ZooKeeper and ${settings.containerizer === 'mesos' ? 'the Mesos masters' : 'Mesos'}`,
    },
  ];
  const connections = new ConnectionPool(daemon.authority);
  const outside = new Outside(settings.listen, settings.tlsCert, { baseUrl: settings.baseUrl });
  try {
    const world = {
      ...(await observeOverSsh(settings, connections)),
      size: daemon.facts().size,
      token: daemon.secrets.jupyterToken,
      etcd: daemon.etcd,
      outside,
      pool: settings.pool ?? (canReadCalico ? pools.join(',') : ''),
    };
    const ids = Object.keys(conditionTitles).filter((id) => id !== 'C2' || canReadCalico);
    const conditions = await checkConditions(withRetries(world, etcdTimeoutMs), ids);
    // These run after the conditions, because sshd allows only ten sessions per connection.
    const [starved, warnings] = await Promise.all([starvationWarnings(world), staleProcessWarnings(world)]);
    return { ok: conditions.every(({ ok }) => ok), conditions, notChecked, starved, warnings };
  } finally {
    connections.close();
    await outside.close();
  }
}
