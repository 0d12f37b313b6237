/** Containers whose agents an operator has marked gone. They may still run, and Mesos can neither kill them nor report their end. */
import { reportOfTask } from '../../domain/containers/container-reports.ts';
import { containerId, type On } from './context.ts';
import { cluster, enqueueWith } from './setup.ts';

export const markedGoneActions = {
  /** A member that still responds is evicted on a later reconciliation: one at a time, and only while all members are healthy. */
  trackMarkedGone: enqueueWith(({ context: { markedGone, reports, healthy, size }, enqueue }, event: On<'task.changed'>) => {
    if (event.news.isMarkedGone !== true) return;
    const { taskId } = event.news;
    if (!markedGone.includes(taskId)) return enqueue.assign({ markedGone: [...markedGone, taskId] });
    const [next] = markedGone.flatMap((id) => reportOfTask(reports, id) ?? []);
    if (next?.taskId === taskId && healthy.length >= size)
      enqueue.sendTo(containerId(next.slot), { type: 'condemn', why: 'an operator marked its agent gone' });
  }),

  /** Treats the containers on agents marked gone as dead. The operator's `recover` stands in for the terminal status from Mesos. */
  confirmMarkedGone: cluster.enqueueActions(({ context, enqueue }) => {
    const why = 'its agent is marked gone, and an operator confirmed the recovery';
    for (const { slot, taskId } of context.markedGone.flatMap((id) => reportOfTask(context.reports, id) ?? []))
      enqueue.sendTo(containerId(slot), { type: 'task.changed', news: { taskId, phase: 'ended', why, address: null, containerId: null } });
    enqueue.assign({ markedGone: [] });
  }),
};
