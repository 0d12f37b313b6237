/** Assigns hostnames and keeps the containers' hosts files current. */
import { and, not, or } from 'xstate';
import { limits } from '../limits.ts';
import { reportError, reportTimeout } from '../report.ts';
import { clusterWords as words } from '../words.ts';
import { chart } from './chart.ts';
import { nodesToAudit, nodesToPublish, tableOf } from './context.ts';

export const naming = chart.createStateConfig({
  initial: 'current',
  states: {
    current: {
      meta: words.current,
      always: [
        { guard: 'hasNamesToGive', target: 'current', reenter: true, actions: 'giveNames' },
        { guard: and(['hasNamesToPublish', 'isJupyterAway']), target: 'lettingJupyterMove' },
        { guard: 'hasNamesToPublish', target: 'publishing' },
      ],
      // An operator, or a write that was carried out though it seemed to fail, may have changed a table.
      after: {
        [limits.namesAuditMs]: [
          { guard: 'hasNamesToAudit', target: 'auditing' },
          { target: 'current', reenter: true },
        ],
      },
    },
    auditing: {
      meta: words.current,
      description:
        'Every container is given the table that it should have; a change goes first. Until one is found wrong, names are right.',
      always: [
        { guard: 'hasNamesToGive', target: 'current' },
        { guard: 'hasNamesToPublish', target: 'publishing' },
      ],
      invoke: {
        id: 'auditNames',
        src: 'publishNames',
        input: ({ context }) => ({ names: context.names, table: tableOf(context), nodes: nodesToAudit(context) }),
        onDone: {
          target: 'checking',
          actions: [
            { type: 'sayRefused', params: ({ event }) => event.output },
            'forgetPublished',
            { type: 'notePublished', params: ({ event }) => event.output },
          ],
        },
        onError: {
          target: 'publishingAgain',
          actions: ['forgetPublished', reportError('names.audit_failed')],
        },
      },
      after: {
        [limits.publishNamesMs]: {
          target: 'publishingAgain',
          actions: ['forgetPublished', reportTimeout('names.audit_failed')],
        },
      },
    },
    lettingJupyterMove: {
      meta: words.publishing,
      description: 'Users wait for Jupyter, and writing the tables would take the processor from it. So the tables wait, but not for long.',
      always: [
        { guard: or(['hasNamesToGive', not('hasNamesToPublish')]), target: 'current' },
        { guard: not('isJupyterAway'), target: 'publishing' },
      ],
      after: { [limits.namesWaitMs]: 'publishing' },
    },
    publishing: {
      meta: words.publishing,
      invoke: {
        id: 'publishNames',
        src: 'publishNames',
        input: ({ context }) => ({ names: context.names, table: tableOf(context), nodes: nodesToPublish(context) }),
        onDone: {
          target: 'checking',
          actions: [
            { type: 'sayRefused', params: ({ event }) => event.output },
            { type: 'notePublished', params: ({ event }) => event.output },
          ],
        },
        onError: { target: 'publishingAgain', actions: reportError('names.publish_failed') },
      },
      after: {
        [limits.publishNamesMs]: { target: 'publishingAgain', actions: reportTimeout('names.publish_failed') },
      },
    },
    checking: {
      description: 'Containers that could not be reached are tried again after a pause; newer names go out at once.',
      always: [
        { guard: 'hasNamesToGive', target: 'current' },
        { guard: 'hasNamesToPublish', target: 'publishingAgain' },
        { target: 'current' },
      ],
    },
    publishingAgain: { meta: words.publishing, after: { [limits.retryMs]: 'current' } },
  },
});
