/** What the commands that deploy print. */
import type { Output } from '../../../util/output.ts';
import type { Deployed } from './converge.ts';

export function planText(name: string, steps: readonly string[]): string {
  return steps.length === 0
    ? `The hosts of ${name} match the file.\n`
    : `Plan for ${name}:\n${steps.map((step) => `  - ${step}\n`).join('')}`;
}

/** @param extra more fields for the JSON document */
export function printDeployed({ session, steps, url, authority }: Deployed, output: Output, extra: object = {}): void {
  const { name, version, hosts, mesos, calico } = session.record.deployment;
  const { changes, restarted, notes } = session.report;
  if (output.json) {
    const members = hosts.map((host) => ({ name: host.name, ssh: host.ssh, address: host.address, isControl: host.seat !== null }));
    output.out(`${JSON.stringify({ name, url, authority, version, dryRun: false, hosts: members, steps, ...session.report, ...extra })}\n`);
    return;
  }
  const embedded = Object.entries({ Mesos: mesos, Calico: calico }).flatMap(([engine, { kind }]) => (kind === 'embedded' ? engine : []));
  const outcome = changes.length + steps.length === 0 ? 'Nothing changed.' : `Services restarted: ${restarted.length}.`;
  const lines = [
    `The cluster ${name} runs on ${hosts.length} hosts. ${outcome}`,
    ...(steps.length === 0 ? changes.map(({ host, change }) => `Repaired on ${host}: ${change}`) : []),
    ...changes.filter(({ change }) => change.startsWith('warning: ')).map(({ host, change }) => `${host}: ${change}`),
    ...notes,
    ...(authority === null ? [] : [`Import this CA certificate into your browser: ${authority}`]),
    ...(embedded.length === 0 ? [] : [`It uses the embedded ${embedded.join(' and ')}, for evaluation only.`]),
    'Check it with `./regent verify`.',
    `Jupyter: ${url}`,
  ];
  output.out(`${lines.join('\n')}\n`);
}
