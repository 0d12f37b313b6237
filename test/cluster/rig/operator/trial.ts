/** `doctor --trial` beside the running cluster. */
import assert from 'node:assert/strict';
import { createEtcdJsonClient } from '../../../../src/adapters/clients/etcd-json.ts';
import { readMesosAccess } from '../../../../src/adapters/mesos/access.ts';
import { mesosCredentials } from '../../../../src/modes/local/control-plane/mesos-credentials.ts';
import { regent } from '../../../support/api/processes.ts';
import { assertNoTrial, doctorReport, interruptTrial, type TrialSite } from '../../../support/doctor-trial.ts';
import { config, healthy, name, site } from './cluster.ts';

function trialSite(): TrialSite {
  const { mesosMaster: mesos, runDir, infraEtcd } = site();
  const { principal: mesosPrincipal, secretFile: mesosSecretFile } = mesosCredentials(runDir);
  return {
    mesos: readMesosAccess({ mesos, mesosPrincipal, mesosSecretFile, mesosCa: undefined }),
    etcd: createEtcdJsonClient(infraEtcd),
    listShare: async () => (await regent('ssh', '--name', name, '--root', `${name}-0`, 'ls -A /shared/')).split('\n'),
  };
}

async function keepingMembers(work: () => Promise<void>): Promise<void> {
  const members = async (): Promise<readonly string[]> => (await healthy()).containers.map(({ taskId }) => taskId).toSorted();
  const before = await members();
  await work();
  assert.deepEqual(await members(), before);
}

export const passesTrial = (): Promise<void> =>
  keepingMembers(async () => {
    const report = await doctorReport(config, 0, '--trial');
    assert.deepEqual(
      report.match(/^\w+ trial[^(]*/gm),
      [1, 2, 3].map((agent) => `ok trial: agent${agent}: image, network and SSH work, and 3 agents see the same share `),
    );
    await assertNoTrial(trialSite());
  });

export const survivesKilledTrial = (): Promise<void> =>
  keepingMembers(async () => {
    for (const signal of ['SIGINT', 'SIGKILL'] as const)
      await interruptTrial(trialSite(), config, signal, ({ endpoints }) => endpoints.length > 0);
  });
