/** The status of a deployment. Without a daemon, the hosts and the gateway are asked directly. */
import { encodeError } from '../../../api/errors.ts';
import { surveyHosts } from '../host-service/survey.ts';
import { RegentError } from '../../../domain/errors.ts';
import { deploymentProblems, quorumProblems } from '../../../domain/monitoring/host-health.ts';
import type { ClusterStatus } from '../../../domain/monitoring/status.ts';
import { statusIfActive, type Connection } from './cluster.ts';
import { deploymentLines, hostTable } from '../../../operations/status/hosts-text.ts';
import { jupyterUrl } from './jupyter-url.ts';
import { probeFromHere } from './readiness.ts';
import type { StatusWithoutDaemon } from '../../../operations/status/report.ts';

export async function readDeployedStatus(cluster: Connection, verbose: boolean): Promise<ClusterStatus | StatusWithoutDaemon> {
  const status = await statusIfActive(cluster);
  if (status !== null) return status;
  const { servers } = cluster;
  const recorded = await servers.deployment();
  const [deployment, readiness] = await Promise.all([surveyHosts(recorded, servers.open), probeFromHere(recorded)]);
  const late = deployment.hosts.some(({ report }) => report?.isDaemonActive) ? await cluster.api.status().catch(() => null) : null;
  if (late !== null) return late;

  const { name } = cluster;
  const url = jupyterUrl(recorded);
  const [quorum] = quorumProblems(deployment);
  const fix = 'A daemon needs a quorum of the infra etcd. Check `./regent logs daemon`.';
  const error = new RegentError('REGENT_NO_DAEMON', 'no daemon responds, so failures are not repaired', { next: quorum?.fix ?? fix });
  const problems = [{ message: error.message, fix }, ...deploymentProblems(deployment, [])];
  const unavailable = quorum === undefined ? `unavailable (${readiness.message})` : `unavailable: ${quorum.message}. ${quorum.fix}`;
  const lines = [
    `Cluster   ${name}: ${readiness.ready ? 'serving, without a daemon' : unavailable}`,
    `Jupyter   ${url}`,
    ...deploymentLines(deployment, []),
    '\nProblems:',
    ...problems.map((problem) => `  - ${problem.message}. ${problem.fix}`),
    `\n${hostTable(deployment, verbose)}\n`,
  ];
  const messages = problems.map(({ message }) => message);
  return {
    text: lines.join('\n'),
    document: { name, url, readiness, deployment, isRedundant: false, problems: messages, ...encodeError(error) },
  };
}
