import { waitFor } from 'xstate';
import { getDescription, getStatus, sendOrder, tearDown, withoutUnknownFields } from '../../api/routes/cluster.ts';
import { describeApi } from '../../api/openapi.ts';
import { RegentError } from '../../domain/errors.ts';
import type { OperatorCommand } from '../../domain/changes/operator-commands.ts';
import type { ClusterTag } from '../../domain/monitoring/tags.ts';
import { limits } from '../../machines/shared/limits.ts';
import type { Feature } from '../context.ts';

/** These commands must survive a failover, so they are confirmed only once they are stored. */
const storedOrders: readonly OperatorCommand['type'][] = [
  'cluster.pause',
  'cluster.resume',
  'cluster.scale',
  'agent.drain',
  'agent.undrain',
];

export const clusterRoutes: Feature = ({ api, actor, status, afterTearDown }) => {
  const waitWhile = async (tag: ClusterTag): Promise<void> => {
    await waitFor(actor, (snapshot) => !snapshot.hasTag(tag), { timeout: limits.storeMs }).catch(() => undefined);
    if (actor.getSnapshot().hasTag('deposed')) throw new RegentError('REGENT_DEPOSED', 'this daemon is no longer active');
  };

  const resultOf = (isTaken: boolean) => {
    const { state, tags } = status();
    return { state, tags, isTaken };
  };

  api.handle(getDescription, describeApi);
  api.handle(getStatus, status);

  api.handle(
    sendOrder,
    async (input) => {
      const order = withoutUnknownFields(input);
      await waitWhile('loading');
      const result = resultOf(actor.getSnapshot().can(order));
      if (result.isTaken) actor.send(order);
      if (!storedOrders.includes(order.type)) return result;
      await waitWhile('savingCommand');
      if (!actor.getSnapshot().hasTag('savingCommand')) return result;
      throw new RegentError('REGENT_STORE_UNREACHABLE', 'the infra etcd has not stored the command yet, so a failover would undo it', {
        next: 'The daemon keeps trying. Check `./regent status`.',
      });
    },
    () => resultOf(false),
  );

  api.handle(tearDown, async () => {
    const event = { type: 'cluster.tearDown' } as const;
    if (!actor.getSnapshot().can(event) && !actor.getSnapshot().hasTag('tearingDown'))
      throw new RegentError('REGENT_NOT_NOW', `the daemon cannot tear down the cluster while its state is ${status().state}`);
    await new Promise<void>((complete) => {
      actor.subscribe({ complete, error: () => complete() });
      actor.send(event);
    });
    if (actor.getSnapshot().hasTag('tornDown')) {
      const warnings = (await Promise.all([...afterTearDown].map((finish) => finish()))).flat();
      return warnings.length === 0 ? {} : { warnings };
    }
    throw new RegentError('REGENT_FRAMEWORK_LEFT', 'the daemon could not tear down the framework', { next: "Read the daemon's log." });
  });
};
