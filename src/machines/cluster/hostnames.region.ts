/** Assigns hostnames and keeps the containers' hosts files current. */
import { and, not, or } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { reportError, reportTimeout } from '../shared/report.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { chart } from './chart.ts';
import { nodesToAudit, nodesToPublish, tableOf } from './context.ts';

const upToDateLabel = stable({ name: 'names are current' });
const publishingLabel = waiting('the hosts files to be updated', advice.container, { name: 'publishing names' });

export const hostnames = chart.createStateConfig({
  initial: 'upToDate',
  states: {
    upToDate: {
      tags: 'hostnamesCurrent',
      meta: upToDateLabel,
      always: [
        { guard: 'hasNamesToAssign', target: 'upToDate', reenter: true, actions: 'assignNames' },
        { guard: and(['hasNamesToPublish', 'isFailingOver']), target: 'delayingPublish' },
        { guard: 'hasNamesToPublish', target: 'publishing' },
      ],
      // Audit periodically: an operator, or a write that seemed to fail but was applied, may have changed a hosts file.
      after: {
        namesAuditMs: [
          { guard: 'hasNamesToAudit', target: 'republishing' },
          { target: 'upToDate', reenter: true },
        ],
      },
    },
    republishing: {
      tags: 'hostnamesCurrent',
      meta: upToDateLabel,
      description: 'Rewrites every hosts file to undo external changes. A pending update takes priority.',
      always: [
        { guard: 'hasNamesToAssign', target: 'upToDate' },
        { guard: 'hasNamesToPublish', target: 'publishing' },
      ],
      invoke: {
        id: 'auditNames',
        src: 'publishNames',
        input: ({ context }) => ({ names: context.names, table: tableOf(context), nodes: nodesToAudit(context) }),
        onDone: {
          target: 'checkingResult',
          actions: [
            { type: 'reportPublishFailures', params: ({ event }) => event.output },
            'forgetPublished',
            { type: 'notePublished', params: ({ event }) => event.output },
          ],
        },
        onError: {
          target: 'retryingPublish',
          actions: ['forgetPublished', reportError('names.audit_failed')],
        },
      },
      after: {
        publishNamesMs: {
          target: 'retryingPublish',
          actions: ['forgetPublished', reportTimeout('names.audit_failed')],
        },
      },
    },
    delayingPublish: {
      meta: publishingLabel,
      description: 'Delays the hosts files briefly, to leave the CPU to the starting Jupyter.',
      always: [
        { guard: or(['hasNamesToAssign', not('hasNamesToPublish')]), target: 'upToDate' },
        { guard: not('isFailingOver'), target: 'publishing' },
      ],
      after: { namesWaitMs: 'publishing' },
    },
    publishing: {
      meta: publishingLabel,
      invoke: {
        id: 'publishNames',
        src: 'publishNames',
        input: ({ context }) => ({ names: context.names, table: tableOf(context), nodes: nodesToPublish(context) }),
        onDone: {
          target: 'checkingResult',
          actions: [
            { type: 'reportPublishFailures', params: ({ event }) => event.output },
            { type: 'notePublished', params: ({ event }) => event.output },
          ],
        },
        onError: { target: 'retryingPublish', actions: reportError('names.publish_failed') },
      },
      after: { publishNamesMs: { target: 'retryingPublish', actions: reportTimeout('names.publish_failed') } },
    },
    checkingResult: {
      description: 'Unreachable containers are retried after a delay. New hostnames are published at once.',
      always: [
        { guard: 'hasNamesToAssign', target: 'upToDate' },
        { guard: 'hasNamesToPublish', target: 'retryingPublish' },
        { target: 'upToDate' },
      ],
    },
    retryingPublish: retryState('upToDate', publishingLabel),
  },
});
