/** Actions for hostnames and the route. The leader is named NAME-0, and the route points to its Jupyter. */
import { desiredNames, type On } from './context.ts';
import { assignWith, cluster, enqueueWith } from './setup.ts';

export const serviceActions = {
  assignNames: cluster.assign({ names: ({ context }) => desiredNames(context) }),

  forgetPublished: cluster.assign({ published: {} }),

  noteRouteOpen: assignWith((_, { epoch, taskId }: On<'service.exposed'>) => ({ exposed: { epoch, container: taskId } })),

  noteRouteClosed: assignWith((_, { epoch }: On<'service.withdrawn'>) => ({ exposed: { epoch, container: null } })),

  /** Closes a route that finished opening after Mesos had removed the framework. */
  closeLateRoute: enqueueWith(({ enqueue }, { taskId }: On<'service.exposed'>) =>
    enqueue.sendTo('gateway', { type: 'jupyter.died', taskId }),
  ),

  notifyJupyterDied: enqueueWith(({ enqueue }, { service, taskId }: On<'container.died'>) => {
    if (service === 'jupyter') enqueue.sendTo('gateway', { type: 'jupyter.died', taskId });
  }),
};
