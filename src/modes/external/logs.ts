/** The API serves only the daemon's log. Messages also suggest the logs of other services, so those get the daemon's view of them. */
import type { ApiClient } from '../../api/client.ts';
import { readLog } from '../../api/routes/diagnostics.ts';
import { UsageError } from '../../domain/errors.ts';
import { warn, type Output } from '../../util/output.ts';
import type { LogRequest } from '../../operations/target.ts';

/** For each service, the prefixes of the events that concern it, and where its own log is. */
const services = new Map([
  ['gateway', { events: 'route|jupyter|tls', place: 'the output of each gateway process' }],
  ['infra-etcd', { events: 'store|daemon', place: 'on the hosts of the infra etcd' }],
  ['mesos-master', { events: 'mesos|agent', place: 'on the Mesos masters' }],
  ['share', { events: 'storage|snapshot', place: 'on the agents and the file servers' }],
  ['docker', { events: 'container|disk', place: 'on the agents' }],
]);

export async function printDaemonLog(api: ApiClient, { part, follow, lines }: LogRequest, output: Output): Promise<number> {
  const service = services.get(part ?? '');
  if (service !== undefined) warn(output, `showing only the daemon's events about ${part}; its own log is ${service.place}`);
  else if (part === undefined) warn(output, "showing only the daemon's log; the logs of agents and other services are on their hosts");
  else if (part !== 'daemon')
    throw new UsageError(`the API provides only the daemon's log, not that of "${part}"`, {
      next: `Read it on the host that runs the service. The daemon has events about ${[...services.keys()].join(', ')}.`,
    });
  const wanted = new RegExp(service === undefined ? '' : `"(${service.events})\\.\\w+"`);
  await api.stream(readLog, { follow, ...(lines !== undefined && { lines }) }, ({ line }) => {
    if (wanted.test(line)) output.out(`${line}\n`);
  });
  return 0;
}
