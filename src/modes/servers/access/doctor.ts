/** `doctor` for servers: the preflight of `deploy` if there is a file, and the services if the cluster is deployed. */
import { hasCode } from '../../../api/errors.ts';
import { surveyHosts } from '../host-service/survey.ts';
import { addressProblems, hostProblems, quorumProblems, standInNotice } from '../../../domain/monitoring/host-health.ts';
import type { Options } from '../../../config/options.ts';
import { readClusterFile } from '../workstation/cluster-file.ts';
import { converge } from '../workstation/converge.ts';
import { error, failure, ok, runChecks, skipped, warning, type Finding, type Result } from '../../../host/checks/result.ts';
import type { Output } from '../../../util/output.ts';
import { askControlHost, deployedCluster } from './cluster.ts';
import { probeFromHere } from './readiness.ts';
import type { DeployedSelection } from './selection.ts';
import type { Servers } from './servers.ts';
import { ownImageEtcd } from '../../../host/checks/etcd-release.ts';
import { checkSso } from '../../../host/checks/sso.ts';
import type { Settings } from '../../../domain/settings.ts';

export async function examineDeployment(
  selection: DeployedSelection,
  { config, trial }: Options,
  output: Output,
): Promise<readonly Finding[]> {
  if (trial === true) {
    const fix = 'Omit --trial. `./regent deploy FILE` waits for working containers, and `./regent verify` checks them.';
    return [{ id: 'trial', ...error('--trial does not work with the settings of `deploy`', fix) }];
  }
  let share: readonly Finding[] = [];
  const preflight = await runChecks({
    preflight: () =>
      typeof config === 'string' && selection.ssh !== null
        ? runPreflight(config, output, (findings) => (share = findings))
        : skipped('clocks, ports, packages and a provided share are not checked', 'Run this on a workstation, with --config FILE.'),
    sso: () =>
      typeof config === 'string' && selection.ssh !== null ? checkProvider(readClusterFile(config, { isApplied: false }).settings) : null,
  });
  const running = await examineHosts(selection).catch(async (cause: unknown): Promise<readonly Finding[]> => {
    const isExplained = preflight[0]?.status === 'error' || (preflight[0]?.status === 'ok' && hasCode(cause, 'REGENT_NOT_UP'));
    return isExplained ? [] : [{ id: 'hosts', ...failure(cause) }];
  });
  return [...preflight, ...share, ...running];
}

function checkProvider(settings: Settings): Promise<Result | null> {
  const { hostNames, floatingAddress = 'none', httpsPort, baseUrl, publicOrigin } = settings;
  const host = hostNames?.[0] ?? (floatingAddress === 'none' ? 'your-load-balancer' : floatingAddress);
  const origin = publicOrigin ?? `https://${host}:${httpsPort}`;
  return checkSso(settings, `${origin}${baseUrl}lab`);
}

async function runPreflight(config: string, output: Output, onShare: (findings: readonly Finding[]) => void): Promise<Result> {
  let isApplied = false;
  const approve = (_: unknown, steps: readonly string[]): boolean => {
    isApplied = steps.length === 0;
    return false;
  };
  await converge(readClusterFile(config), {}, { ...output, quiet: true, redraw: false }, { approve, onShare });
  return ok(isApplied ? 'the hosts match the file' : 'passed; `./regent deploy FILE --dry-run` shows the pending changes');
}

function examineSiteAgents(servers: Servers): Promise<readonly Finding[]> {
  return askControlHost(servers, 'agents').catch((cause: unknown) => [{ id: 'agent-flags', ...failure(cause, skipped) }]);
}

async function examineHosts(selection: DeployedSelection): Promise<readonly Finding[]> {
  const { servers } = await deployedCluster(selection, false);
  const deployment = await servers.refresh();
  const [survey, { ready, message }] = await Promise.all([surveyHosts(deployment, servers.open), probeFromHere(deployment)]);
  const lostQuorums = quorumProblems(survey);
  const notice = standInNotice(survey);
  const agents = deployment.mesos.kind === 'external' ? await examineSiteAgents(servers) : [];
  return [
    ...lostQuorums.map((problem) => ({ id: 'quorum', ...error(problem.message, problem.fix) })),
    ...survey.hosts.flatMap((host) => {
      const results = hostProblems(host, survey).map((problem) => error(problem.message, problem.fix));
      return (results.length > 0 ? results : [ok('all services run')]).map((result) => ({ id: host.name, ...result }));
    }),
    ...addressProblems(survey).map((problem) => ({ id: 'floating-address', ...error(problem.message, problem.fix) })),
    { id: 'jupyter', ...(ready ? ok('ready') : error(`from this machine, ${message}`, 'Run `./regent status`.')) },
    ...agents,
    ...(deployment.image.tag.startsWith('regent-node:') ? [] : [ownImageEtcd(deployment.image.tag)]),
    ...(notice === null ? [] : [{ id: 'engines', ...warning(notice, 'Use a real Mesos and Calico in production.') }]),
  ];
}
