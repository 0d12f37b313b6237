/** Runs `doctor --trial`, and finds what it has left in Mesos and Calico. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { EtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import type { MesosAccess } from '../../src/adapters/mesos/access.ts';
import { callOperator } from '../../src/adapters/mesos/operator.ts';
import { resourcesOf } from '../../src/protocols/calico/resources.ts';
import type { Finding } from '../../src/host/checks/result.ts';
import { main, tryRegent } from './api/processes.ts';
import { until } from './deadline.ts';

export interface TrialSite {
  readonly mesos: MesosAccess;
  readonly etcd: EtcdJsonClient;
  /** Lists the share's top folder. */
  readonly listShare?: () => Promise<readonly string[]>;
}

type Traces = Readonly<Record<'frameworks' | 'policies' | 'endpoints' | 'files', readonly string[]>>;

/** Returns one line per finding: status, id, message and fix. */
export async function doctorReport(config: string, expectedExitCode: number, ...options: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await tryRegent('doctor', '--json', '--config', config, ...options);
  assert.equal(exitCode, expectedExitCode, stdout + stderr);
  const { checks } = JSON.parse(stdout) as { checks: Finding[] };
  return checks
    .map((check) => `${check.status} ${check.id}: ${check.message}${check.status === 'ok' ? '' : ` -> ${check.fix}`}`)
    .join('\n');
}

async function tracesIn({ mesos, etcd, listShare }: TrialSite): Promise<Traces> {
  const ofTrial = (texts: readonly string[]): readonly string[] => texts.filter((text) => text.includes('-trial-'));
  const resources = async (plural: string): Promise<readonly string[]> =>
    ofTrial((await etcd.list(resourcesOf(plural))).keys.map(({ value }) => value));
  const { frameworks = [] } = (await callOperator(mesos, { type: 'GET_FRAMEWORKS' }))['get_frameworks'] as {
    frameworks?: readonly { framework_info: { name: string } }[];
  };
  return {
    frameworks: ofTrial(frameworks.map(({ framework_info }) => framework_info.name)),
    policies: await resources('globalnetworkpolicies'),
    endpoints: await resources('workloadendpoints'),
    files: ofTrial((await listShare?.()) ?? []),
  };
}

export async function assertNoTrial(site: TrialSite): Promise<void> {
  assert.deepEqual(await tracesIn(site), { frameworks: [], policies: [], endpoints: [], files: [] });
}

/** Signals a trial once `isDue`. After SIGINT, nothing may remain when the command exits. After SIGKILL, it must disappear by itself. */
export async function interruptTrial(
  site: TrialSite,
  config: string,
  signal: 'SIGINT' | 'SIGKILL',
  isDue: (traces: Traces) => boolean,
): Promise<void> {
  const child = spawn(process.execPath, [main, 'doctor', '--trial', '--config', config], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  try {
    await until('the trial is under way', async () => isDue(await tracesIn(site)), 120_000, 100);
  } finally {
    child.kill(signal);
  }
  assert.deepEqual(await exited, [null, signal]);
  if (signal === 'SIGKILL')
    await until('the trial expires', async () => Object.values(await tracesIn(site)).flat().length === 0, 120_000, 500);
  await assertNoTrial(site);
}
