/** The part that `deploy`, `upgrade` and `restore` share: plan, progress and the run of the statechart. */
import { setTimeout as delay } from 'node:timers/promises';
import { getTokens } from '../../../api/routes/access.ts';
import { controlHostCount, controlHosts, type Secrets } from '../deployment.ts';
import { surveyBricks } from '../from-glusterfs/plan.ts';
import { shutdownOver } from '../from-glusterfs/shutdown.ts';
import { parts } from '../parts.ts';
import { hostPaths } from '../paths.ts';
import { describePlan } from '../plan/describe.ts';
import { makePlan, requireUsableServers, type Plan } from '../plan/plan.ts';
import { examineShare, requireSuitableShare } from '../plan/share-checks.ts';
import type { Finding } from '../../../host/checks/result.ts';
import { requireSameRestore, type BackupSource } from '../plan/target.ts';
import { runDeployment } from '../run-deployment.ts';
import type { Environment, Session } from '../steps/session.ts';
import type { Options } from '../../../config/options.ts';
import { rememberDeployment } from '../access/cache.ts';
import { askControlHost } from '../access/cluster.ts';
import { serversOverSsh } from '../access/servers.ts';
import { exitOnInterrupt } from '../../../util/interrupted.ts';
import { Progress, type Output } from '../../../util/output.ts';
import { kernelWaitOf } from '../../../operations/kernel-wait.ts';
import { startCountdown } from '../../../operations/deadline.ts';
import { RelayedApi } from './relayed-api.ts';
import { saveAuthority } from './authority.ts';
import { requireDeployable, type ClusterFile } from './cluster-file.ts';
import { withServers } from './connect.ts';
import { usedNetworks } from '../plan/checks.ts';
import { checkSiteAgents } from './site-agents.ts';
import { resolveTarget } from './target.ts';
import { workloadOf } from './workload.ts';
import type { KeptSettings } from './kept-settings.ts';

interface Request {
  /** Shows the plan. False leaves the hosts unchanged. */
  readonly approve: (plan: Plan, steps: readonly string[]) => boolean | Promise<boolean>;
  /** Receives the findings about the share. By default, warnings are printed, and an error stops the command. */
  readonly onShare?: (findings: readonly Finding[]) => void;
  readonly prefersLocalImage?: boolean;
  /** `files` stand in for named files that this workstation lacks. */
  readonly backup?: BackupSource & KeptSettings & { readonly keyFile: string; readonly files: Secrets; readonly filesMib: number };
}

export interface Deployed {
  readonly session: Session;
  readonly steps: readonly string[];
  /** Jupyter's URL, including the token while logins are off. */
  readonly url: string;
  /** The file with the gateways' CA certificate; `null` with the user's own certificate. */
  readonly authority: string | null;
}

/** `null` if the plan was not approved. */
export function converge(file: ClusterFile, options: Options, output: Output, request: Request): Promise<Deployed | null> {
  const { approve, backup, prefersLocalImage = false } = request;
  requireDeployable(file);
  const progress = new Progress(output);
  const waitTimeoutMs = startCountdown({ timeout: '5m', ...options }).timeoutMs;
  const warn = (message: string): void => output.err(`regent: warning: ${message}\n`);
  const { onShare = (findings): void => requireSuitableShare(findings, warn) } = request;
  const environment: Environment = {
    parts,
    paths: hostPaths(file.settings.name),
    workloadOf: (servers) => workloadOf(servers, waitTimeoutMs, output, kernelWaitOf(options)),
    shutdownOf: (record, servers) => shutdownOver(record, servers, kernelWaitOf(options), output),
    clock: { now: () => performance.now(), sleep: (ms) => delay(ms) },
    onDetail: (text) => progress.detail(text.split('\n', 1).join()),
    waitTimeoutMs,
    isForced: options['force'] === true,
    backup,
  };
  exitOnInterrupt(output.err, 'Repeat the command to resume.');

  return withServers(file, async (survey) => {
    let steps: readonly string[] = [];
    const session = await runDeployment(environment, {
      async makePlan() {
        const fleet = await survey();
        const { record } = fleet;
        requireUsableServers(fleet);
        if (record !== null) requireSameRestore(record, backup);
        const onHosts = fleet.listed.flatMap(({ facts }) => facts.artifacts);
        const known = { record, onHosts, secrets: { ...backup?.files, ...fleet.secrets }, restored: backup };
        const used = fleet.listed.flatMap(({ facts }) => usedNetworks(facts));
        const move = await surveyBricks(fleet, environment.paths);
        const control = fleet.listed.slice(0, controlHostCount).map(({ facts }) => facts);
        const disk = {
          freeMib: Math.min(...control.map(({ freeMib }) => freeMib.store)),
          isDedicated: control.every((each) => each.hasStoreDisk),
        };
        const target = await resolveTarget({
          ...known,
          disk,
          filesMib: move?.filesMib ?? backup?.filesMib,
          usedNetworks: used,
          file,
          prefersLocalImage,
          warn,
          onDetail: environment.onDetail,
        });
        if (record?.state === 'running') {
          const { name, hosts } = record.deployment;
          const route = { ...file.settings, hosts: hosts.map(({ ssh }) => ssh), known: undefined };
          await checkSiteAgents(record.deployment, target.deployment, () => askControlHost(serversOverSsh(name, route), 'agents'), warn);
        }
        const secrets = { ...target.secrets, ...(backup && { 'key-file': backup.keyFile }) };
        const plan = await makePlan(fleet, { ...target, secrets }, parts, environment.paths, move);
        onShare(await examineShare(plan, options['skipShareTest'] === true));
        return plan;
      },
      async approve(plan) {
        steps = await describePlan(plan);
        progress.end();
        return approve(plan, steps);
      },
      onPhase(title) {
        progress.end();
        progress.begin(title);
      },
    }).catch((error: unknown) => {
      if (output.redraw) output.err('\n');
      throw error;
    });
    if (session === null) return null;
    progress.end();
    const api = new RelayedApi(controlHosts(session).map((host) => session.serverOf(host)));
    const url = new URL((await api.status()).url ?? '');
    if (file.settings.logins !== true) url.searchParams.set('token', (await api.call(getTokens, undefined)).jupyter);
    const { deployment } = rememberDeployment(session.record.deployment, file.settings);
    return { session, steps, url: url.href, authority: saveAuthority(deployment, session.plan.secrets) };
  });
}
