import type { DeployedCluster } from '../../hosts/site/deployed-cluster.ts';
import { checkFilesDuring } from '../../hosts/site/file-workload.ts';
import { describeExperience } from '../../hosts/site/user.ts';
import { addAndRemoveHost, interruptedSwap, operatorCommands, redeploy, replaceHost, upgrade } from './changes.ts';
import { debianPackages, egress } from './environment.ts';
import { certificateRenewal, gatewayFaults, loadBalancer, lostData, unsyncedWrites } from './infrastructure.ts';
import { lastCopy } from './last-copy.ts';
import { mixedFaults, storageFaults } from './mixed-faults.ts';
import { allHosts, delayed, eachHost, jobs, partition } from './outages.ts';
import { storageUnits, type Scenario, type Stage } from './scenario.ts';
import { killedLeaders } from './storage.ts';

export const scenarios: ReadonlyMap<string, Scenario> = new Map([
  ['each-host', eachHost],
  ['all-hosts', allHosts],
  ['last-copy', lastCopy],
  ['partition', partition],
  ['delay', delayed],
  ['operator', operatorCommands],
  ['replace', replaceHost],
  ['add-remove', addAndRemoveHost],
  ['interrupted', interruptedSwap],
  ['upgrade', upgrade],
  ['redeploy', redeploy],
  ['unsynced-writes', unsyncedWrites],
  ['lost-data', lostData],
  ['certificates', certificateRenewal],
  ['gateway', gatewayFaults],
  ['load-balancer', loadBalancer],
  ['egress', egress],
  ['packages', debianPackages],
  ['storage', storageFaults],
  ['killed-leaders', killedLeaders],
  ['jobs', jobs],
  ['mixed', mixedFaults],
]);

export async function play(scenario: Scenario, stage: Stage): Promise<void> {
  const { cluster, client, user, log } = stage;
  await cluster.redundant();
  const run = async (): Promise<void> => {
    await scenario.run(stage);
    await cluster.redundant();
  };
  const experience = await user.worksDuring(async () =>
    scenario.checksFiles === true ? log(await checkFilesDuring(cluster, client, run)) : run(),
  );
  log(describeExperience(experience));
  scenario.check?.(experience);
  await cluster.verify();
}

/** Reverts the network, power and storage faults that a failed scenario has left. Rejects if the cluster does not recover. */
export async function revertFaults(cluster: DeployedCluster): Promise<void> {
  const { network, servers } = cluster.site;
  await network.heal();
  await network.setDelay(0);
  for (const server of servers) {
    if (!server.host.isRunning) await server.host.boot();
    for (const unit of storageUnits) await cluster.systemctl(server, 'start', unit);
  }
  await cluster.redundant();
}
