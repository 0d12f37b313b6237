/** The plan as the operator reads it. */
import { changedProvisionedFlags, isControlHost, type Host } from '../deployment.ts';
import { describeMove } from '../from-glusterfs/plan.ts';
import { inParallel } from '../server.ts';
import { deploymentAt, type Plan } from './plan.ts';

/** One line per step; none if nothing differs. */
export async function describePlan(plan: Plan): Promise<readonly string[]> {
  const [move, record] = [plan.move, plan.fleet.record];
  return [
    ...hostChanges(plan),
    ...settingChanges(plan),
    ...byHosts([...supplies(plan), ...(await previews(plan))]),
    ...(move === null || record === null ? [] : describeMove(move, record, plan.target.deployment)),
    ...untestedSystems(plan),
  ];
}

interface HostLine {
  readonly label: string;
  readonly text: string;
}

function byHosts(lines: readonly HostLine[]): readonly string[] {
  return [...Map.groupBy(lines, ({ text }) => text)].map(([text, group]) => `${text} on ${group.map(({ label }) => label).join(', ')}`);
}

function hostChanges({ fleet: { record }, stages, servers, stale, move }: Plan): readonly string[] {
  const named = ({ name, address }: Host): string => `${name} (${address})`;
  const role = (host: Host): string => (isControlHost(host) ? 'a control host' : 'a worker');
  return [
    ...(record === null || record.state === 'running' || move !== null ? [] : ['start the cluster with the data on its hosts']),
    ...stale.map(({ server }) => `set aside the outdated data on ${server.label}`),
    ...stages.flatMap(({ hosts, departed, joining }, position) => [
      ...departed.map((host) => `remove ${named(host)}${servers.has(host.index) ? '' : ', which is unreachable or has lost its data'}`),
      ...hosts
        .filter(({ index }) => record === null || joining.includes(index))
        .map((host) => (position === 0 ? `add ${named(host)} as ${role(host)}` : `make ${named(host)} ${role(host)}`)),
    ]),
  ];
}

/** Formats a setting for display, and hides any credentials in a URL. */
const shown = (value = 'the default'): string => value.replace(/\/\/.*@/, '//…@');

function settingChanges({ fleet, move, target: { deployment: after } }: Plan): readonly string[] {
  const before = fleet.record?.settled?.deployment;
  if (before === undefined) return [];
  const isRolling = fleet.record?.state === 'running' && move === null;
  return [
    ...(before.version === after.version
      ? []
      : [`change Regent from ${before.version} to ${after.version}${isRolling ? ', one host at a time' : ''}`]),
    ...(before.image.tag === after.image.tag
      ? []
      : [`replace the containers with ${after.image.tag}${isRolling ? ', one at a time' : ''}`]),
    // The containers of these releases cannot report their programs.
    ...(before.image.tag !== after.image.tag && /^0\.[0-8]\./.test(before.version)
      ? ['stop the terminals and SSH logins in those containers, without waiting for their programs']
      : []),
    ...Object.keys({ ...before.values, ...after.values })
      .filter((flag) => before.values[flag] !== after.values[flag])
      .map((flag) => `change ${flag} from ${shown(before.values[flag])} to ${shown(after.values[flag])}`),
    ...(isRolling && changedProvisionedFlags(before, after).length > 0
      ? ['replace the containers with ones that have these settings, one at a time']
      : []),
  ];
}

/** Warns only of hosts that get a new copy of Regent, so that an unchanged cluster has an empty plan. */
function untestedSystems({ supplies: hosts }: Plan): readonly string[] {
  return hosts
    .filter(({ facts, program }) => facts.os === 'ubuntu' && program.length > 0)
    .map(({ server, facts }) => `warning: ${server.label} runs Ubuntu ${facts.release}, on which Regent is untested`);
}

function supplies(plan: Plan): readonly HostLine[] {
  const isOnAnyHost = (path: string): boolean => plan.supplies.some(({ facts }) => facts.artifacts.includes(path));
  return plan.supplies.flatMap(({ server: { label }, packages, program, artifacts }) => [
    ...(packages.length === 0 ? [] : [{ label, text: `install the Debian packages ${packages.join(' ')}` }]),
    ...[...program, ...artifacts].map(({ path, sizeMib, pack }) => ({
      label,
      text: `${pack !== null || isOnAnyHost(path) ? 'put' : 'build and put'} ${path}${sizeMib < 1 ? '' : ` (${Math.round(sizeMib)} MiB)`}`,
    })),
  ]);
}

/** The file and unit changes per host. Only a host that already has all its packages and artifacts can compute them. */
async function previews(plan: Plan): Promise<readonly HostLine[]> {
  const { record } = plan.fleet;
  const stage = plan.stages.at(-1);
  if (record?.state !== 'running' || plan.move !== null || stage === undefined) return [];
  const lines = await inParallel(plan.supplies, async ({ server, facts, program, artifacts, packages, engines }) => {
    const self = facts.record?.self ?? 0;
    const host = stage.hosts.find(({ index }) => index === self);
    if ([program, artifacts, packages, engines].flat().length > 0 || host === undefined) return [];
    await server.call('open', { ...record, deployment: deploymentAt(plan, stage), self }, plan.secretsFor(host));
    return (await server.call('preview')).map((text) => ({ label: server.label, text }));
  });
  return lines.flat();
}
