/** Gathers the findings for notifications. Hosts and disks are probed in the background, so that a hanging one delays no message. */
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { activeAgents } from '../../adapters/mesos/operator.ts';
import type { Job } from '../../domain/jobs/job.ts';
import type { HostStatus } from '../../domain/monitoring/host-health.ts';
import { describeFaults } from '../../domain/monitoring/incidents.ts';
import * as findings from '../../domain/notifications/findings.ts';
import type { Finding, Findings, Outbox } from '../../domain/notifications/outbox.ts';
import { sharedResult } from '../../util/shared-result.ts';
import type { DaemonContext } from '../context.ts';

export type SurveyHosts = () => Promise<readonly HostStatus[]>;

const probeEveryMs = 30_000;
const probeTimeoutMs = 10_000;
/** A restart or a failover that ends within this time needs no operator. */
const restartMs = 60_000;
/** As in the alert RegentDegraded. */
const repairMs = 600_000;
/** Longer than the pause between two rounds of `oidc-recheck`, so that a single failure is not reported. */
const recheckMs = 20 * 60_000;

/**
 * Watches the cluster, and returns a function that lists the findings for notifications.
 * @param survey lists the hosts of a deployment. Without it, the hosts are the Mesos agents that have run a container.
 */
export function watchCluster(daemon: DaemonContext, survey?: SurveyHosts): (outbox: Outbox) => Findings {
  const { settings, shell, scheduler, log } = daemon;
  const failingSinceMs = new Map<string, number>();
  const ofJobs = new WeakMap<Job, Finding>();
  let surveyed: readonly HostStatus[] | undefined;
  let agents: readonly string[] | undefined;
  let spaces: readonly (findings.FreeSpace | null)[] = [];

  async function probeHosts(): Promise<void> {
    try {
      if (survey === undefined) agents = await activeAgents(readMesosAccess(settings));
      else surveyed = await survey();
    } catch (err) {
      agents = surveyed = undefined;
      log.debug({ err }, 'cannot probe the hosts');
    }
  }

  async function probeDisks(): Promise<void> {
    const measured = daemon.status().containers.map(async ({ taskId, address, agent }) => {
      if (address === null) return [];
      const free = await shell.measureDisks({ taskId, address }, AbortSignal.timeout(probeTimeoutMs)).catch(() => null);
      return free === null
        ? [null]
        : free.map((freeMib, index) => (Number.isNaN(freeMib) ? null : { host: index === 0 ? (agent ?? taskId) : null, freeMib }));
    });
    spaces = (await Promise.all(measured)).flat();
  }
  const probe = sharedResult(() => Promise.allSettled([probeHosts(), probeDisks()]), probeEveryMs);

  /** Hides a problem until it has lasted for the grace period. */
  function lasting(subject: string, finding: Finding, graceMs = restartMs): Finding {
    const sinceMs = failingSinceMs.get(subject) ?? performance.now();
    if (finding.problem === undefined) failingSinceMs.delete(subject);
    else failingSinceMs.set(subject, sinceMs);
    return finding.problem === undefined || performance.now() - sinceMs >= graceMs ? finding : {};
  }

  /** Adds the open incident's faults to a problem, in the words of the inspector and `history`. */
  function withFaults({ problem, ...finding }: Finding): Finding {
    if (problem === undefined) return finding;
    const detail = [problem.detail, describeFaults(daemon.incident.faults())].filter(Boolean).join('. Cause: ');
    return { ...finding, problem: { ...problem, ...(detail !== '' && { detail }) } };
  }

  const ofJob = (job: Job): readonly [string, Finding] => [job.id, ofJobs.getOrInsertComputed(job, findings.jobFinding)];

  return ({ announced }) => {
    void probe();
    const status = daemon.status();
    const facts = daemon.facts();
    const jobs = scheduler.lastLedger?.jobs;
    // The status gives an agent's id while its hostname is unknown.
    const inUse = status.containers.flatMap(({ agent }) => (agent === null || agent in facts.agents ? [] : agent));
    const hosts = surveyed?.map(({ name }) => name) ?? [...Object.keys(announced['hosts'] ?? {}), ...inUse];
    const up = surveyed?.flatMap(({ name, report }) => (report === null ? [] : name)) ?? agents;
    const ofHost = (host: string, isUp: boolean): Finding =>
      lasting(`host ${host}`, !isUp && status.drained?.includes(host) ? {} : findings.hostFinding(host, isUp));
    const ofServers = (surveyed ?? []).map(({ name, report }) => report && { host: name, freeMib: report.freeMib });
    return {
      cluster: {
        quorum: withFaults(findings.quorumFinding(status)),
        repair: withFaults(lasting('repair', findings.repairFinding(status), repairMs)),
        rebalance: lasting('rebalance', findings.rebalanceFinding(status)),
        mesos: lasting('mesos', findings.mesosFinding(status)),
        storage: lasting('storage', findings.storageFinding(facts.storage)),
        scheduler: lasting('scheduler', findings.schedulerFinding(status)),
        recheck: lasting('recheck', findings.recheckFinding(status), recheckMs),
        backup: findings.backupFinding(status),
        disk: findings.diskFinding([...spaces, ...ofServers]),
        certificate: findings.certificateFinding(daemon.tls?.expiresMs ?? 0, Date.now()),
      },
      ...(up && { hosts: Object.fromEntries(hosts.map((host) => [host, ofHost(host, up.includes(host))])) }),
      ...(jobs && { jobs: Object.fromEntries(jobs.map(ofJob)) }),
    };
  };
}
