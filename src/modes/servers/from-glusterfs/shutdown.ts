/** Stops a running cluster as `undeploy` does, but first waits for the users' work and saves their variables. */
import type { KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import { succeeds } from '../../../util/attempt.ts';
import type { Output } from '../../../util/output.ts';
import type { Survey } from '../../../machines/changes/local-change.machine.ts';
import type { DeploymentRecord } from '../record.ts';
import type { Server } from '../server.ts';
import { RelayedApi } from '../workstation/relayed-api.ts';
import { saveFinalKeys, tearDownCluster } from '../workstation/undeploy.ts';
import type { EvacuationStep, Relayed } from './kernels.ts';
import type { Shutdown } from './steps.ts';

/** @param servers the control hosts */
export function shutdownOver(record: DeploymentRecord, servers: readonly Server[], wait: KernelWaitRequest, output: Output): Shutdown {
  const stop = { record, servers, force: false, override: 'run `./regent undeploy FILE --force`', output };
  let active: Server | undefined;

  async function evacuate(step: EvacuationStep): Promise<Survey> {
    const server = (active ??= await new RelayedApi(servers).activeServer());
    server.onProgress = (line) => {
      const relayed = JSON.parse(line) as Relayed;
      if (typeof relayed === 'string') output.err(relayed);
      else output.noteLost?.(relayed);
    };
    return (await server.call('evacuate', step, wait, output.quiet)) ?? { hasWork: false };
  }

  return {
    hasDaemon: () => succeeds(new RelayedApi(servers, 0).status()),

    async awaitWork() {
      // Work may have started in one container during the wait for another.
      do await evacuate('evacuate');
      while ((await evacuate('findWork')).hasWork);
    },

    async saveState() {
      if ((await evacuate('saveVariables')).hasWork) return { hasWork: true };
      await saveFinalKeys(stop);
      // The daemon must run for the snapshot and the teardown, so it may have started a job.
      const survey = await evacuate('findWork');
      if (!survey.hasWork) await evacuate('reportOutcome');
      return survey;
    },

    tearDown: () => tearDownCluster(stop),
  };
}
