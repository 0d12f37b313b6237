/** The journals of a deployment's hosts, merged. They are read without the daemon. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Host } from '../deployment.ts';
import { HostCall, logHeartbeatMs, type LogEntry, type LogQuery } from '../protocol.ts';
import { hasCode } from '../../../api/errors.ts';
import { UsageError, errorMessageOf } from '../../../domain/errors.ts';
import { warn, type Output } from '../../../util/output.ts';
import type { Servers } from './servers.ts';

const idleTimeoutMs = 4 * logHeartbeatMs;
const reconnectMs = 3_000;

const format = ({ name }: Host, { atMs, service, message }: LogEntry): string =>
  `${new Date(atMs).toISOString()} ${name} ${service}: ${message.replaceAll('\n', '\n    ')}\n`;

/** @param part `SERVICE`, `HOST` or `HOST/SERVICE` */
export async function printDeployedLogs(
  servers: Servers,
  part: string | undefined,
  range: Pick<LogQuery, 'lines' | 'follow'>,
  output: Output,
): Promise<number> {
  const { hosts, service } = parsePart(part, (await servers.refresh()).hosts);
  const query = { ...range, service };
  const collected: { readonly atMs: number; readonly line: string }[] = [];
  const refused = new AbortController();

  const read = async (host: Host): Promise<boolean> => {
    let cursor: string | undefined;
    let isReported = false;
    do {
      try {
        using call = new HostCall(servers.open(host), 'logs', { ...query, cursor });
        for (let batch; (batch = await call.next(AbortSignal.any([AbortSignal.timeout(idleTimeoutMs), refused.signal]))) !== null;) {
          cursor = batch.cursor ?? cursor;
          isReported = false;
          for (const entry of batch.entries)
            if (query.follow) output.out(format(host, entry));
            else collected.push({ atMs: entry.atMs, line: format(host, entry) });
        }
        if (!query.follow) return true;
      } catch (error) {
        if (hasCode(error, 'REGENT_USAGE')) {
          // A control host runs every service, so if it does not know the name, the name is wrong.
          if (host.seat !== null || hosts.length === 1) refused.abort(error);
          return false;
        }
        if (refused.signal.aborted) return false;
        if (!isReported) warn(output, `no logs from ${host.name}: ${errorMessageOf(error)}${query.follow ? '; retrying' : ''}`);
        isReported = true;
      }
    } while (query.follow && (await delay(reconnectMs, true)));
    return false;
  };

  const results = await Promise.all(hosts.map(read));
  refused.signal.throwIfAborted();
  for (const { line } of collected.sort((one, other) => one.atMs - other.atMs)) output.out(line);
  return results.includes(true) ? 0 : 1;
}

function parsePart(part: string | undefined, hosts: readonly Host[]): { readonly hosts: readonly Host[]; readonly service?: string } {
  if (part === undefined) return { hosts };
  const [first = '', ...rest] = part.split('/');
  const named = hosts.filter(({ name, address, ssh }) => [name, address, ssh].includes(first));
  if (rest.length === 0) return named.length === 0 ? { hosts, service: first } : { hosts: named };
  if (named.length === 0) throw new UsageError(`unknown host "${first}"`, { next: `Hosts: ${hosts.map(({ name }) => name).join(', ')}.` });
  return { hosts: named, service: rest.join('/') };
}
