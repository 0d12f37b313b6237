/** Probes the conditions from the daemon, without access to the agents. */
import { readPools } from '../../adapters/calico/inventory.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { Verification } from '../../api/routes/diagnostics.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { openSshView } from './ssh-view.ts';
import { runVerification } from './verification.ts';
import type { DaemonContext } from '../../daemon/context.ts';

export async function verifyFromDaemon(daemon: DaemonContext): Promise<Verification> {
  const { settings, authority, etcd } = daemon;
  const pools = await readPools(infraEtcdFrom(settings.infraEtcd, settings)).catch(errorMessageOf);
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
    { id: 'C9', what: 'ports other than those of the infra etcd, ZooKeeper and Mesos' },
  ];
  const token = settings.logins === true ? daemon.accounts.operatorToken() : daemon.secrets.jupyterToken;
  await using view = await openSshView(settings, { authority, etcd, size: daemon.facts().size, token });
  const pool = settings.pool ?? (canReadCalico ? pools.join(',') : '');
  return await runVerification({ ...view, pool }, { isOverSsh: true, notChecked, skipped: canReadCalico ? [] : ['C2'] });
}
