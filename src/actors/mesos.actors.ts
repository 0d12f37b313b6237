/** Actors that call the Mesos scheduler API. */
import { fromCallback, type AnyEventObject } from 'xstate';
import { RegentError } from '../domain/errors.ts';
import { isFrameworkGone, type SubscriptionCommand } from '../domain/mesos/observations.ts';
import type { PlacementOffer } from '../domain/mesos/placement.ts';
import { nodeTaskInfo, storagePathOf, type TaskTemplate } from '../domain/mesos/task-info.ts';
import type { ClusterStore, LaunchIntent } from '../ports/cluster-store.ts';
import type { MesosScheduler } from '../ports/mesos.ts';
import { effect } from './effect.ts';

export type { TaskTemplate };

export function defineSubscriptionActor(mesos: MesosScheduler) {
  return fromCallback<AnyEventObject, { frameworkId: string | null }, AnyEventObject>(({ input, sendBack, receive }) => {
    const subscription = mesos.subscribe(input, sendBack);
    receive((command) => {
      subscription.send(command as SubscriptionCommand);
    });
    return () => subscription.close();
  });
}

export function defineTaskActors(mesos: MesosScheduler, store: ClusterStore, template: TaskTemplate) {
  return {
    recordIntent: effect<void, { intent: LaunchIntent }>(({ intent }) => store.saveIntent(intent)),

    launch: effect<void, { intent: LaunchIntent; offer: PlacementOffer }>(async ({ intent, offer }) => {
      const storagePath = storagePathOf(offer, template);
      const { taskId, agentId } = intent;
      await mesos.launch(offer.offerId, nodeTaskInfo({ ...template, ...intent.spec, taskId, agentId, storagePath }));
    }),

    killTask: effect<void, { taskId: string; agentId: string | null }>(({ taskId, agentId }) => mesos.kill(taskId, agentId)),
  };
}

/** Tears down the framework before erasing its stored state, so that the teardown can be retried after a crash between the two. */
export function defineTearDownActor(mesos: MesosScheduler, store: ClusterStore) {
  return effect<void, { frameworkId: string | null }>(async ({ frameworkId }, signal) => {
    if (frameworkId !== null) await endFramework(mesos, frameworkId, signal);
    signal.throwIfAborted();
    await store.erase();
  });
}

/** Opens a separate subscription for the teardown. It must use the existing id, or Mesos would register a new framework and keep it. */
async function endFramework(mesos: MesosScheduler, frameworkId: string, signal: AbortSignal): Promise<void> {
  let unsubscribe = (): void => undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      const refused = (why: string): void => reject(new RegentError('REGENT_MESOS_UNREACHABLE', why));
      signal.addEventListener('abort', () => refused('the daemon has stopped waiting for Mesos'));
      let isRequested = false;
      const subscription = mesos.subscribe({ frameworkId }, (event) => {
        // A teardown closes the stream, possibly before the call is answered, so from then on only that answer counts.
        if (isRequested) return;
        isRequested = event.type === 'mesos.subscribed';
        if (isRequested) mesos.teardown().then(resolve, reject);
        else if (event.type === 'mesos.disconnected') refused(event.why);
        else if (event.type === 'mesos.error' && isFrameworkGone(event.message)) resolve();
        else if (event.type === 'mesos.error') refused(event.message);
      });
      unsubscribe = () => subscription.close();
    });
  } finally {
    unsubscribe();
  }
}
