/** Actions for hostnames and the route. The leader is named NAME-0, and the route points to its Jupyter. */
import { nameChanges } from '../../domain/containers/name-changes.ts';
import { reported } from '../shared/report.ts';
import { desiredNames, type On } from './context.ts';
import { cluster, enqueueWith } from './setup.ts';

export const serviceActions = {
  assignNames: cluster.enqueueActions(({ context, enqueue }) => {
    const names = desiredNames(context);
    for (const change of nameChanges(context.name, context.names, names)) enqueue.emit(reported(change));
    enqueue.assign({ names });
  }),

  /** Reports the hostnames that changed on loading, because a scale-down left them out of range. */
  reportResizedNames: cluster.enqueueActions(({ context, enqueue }) => {
    for (const change of nameChanges(context.name, context.stored.names, context.names)) enqueue.emit(reported(change));
  }),

  forgetPublished: cluster.assign({ published: {} }),

  /** Closes a route that finished opening after Mesos had removed the framework. */
  closeLateRoute: enqueueWith(({ enqueue }, { taskId }: On<'service.exposed'>) =>
    enqueue.sendTo('failover', { type: 'jupyter.died', taskId }),
  ),

  notifyJupyterDied: enqueueWith(({ enqueue }, { service, taskId }: On<'container.died'>) => {
    if (service === 'jupyter') enqueue.sendTo('failover', { type: 'jupyter.died', taskId });
  }),
};
