/** The model of the roster statechart. */
import assert from 'node:assert/strict';
import { rosterMachine } from '../../../src/machines/kernels/roster.machine.ts';
import { describeStatechart } from './statechart.ts';

const hostOf = (taskId: string) => ({ taskId, address: `address of ${taskId}`, accepts: true });
const rosters = [['a'], ['a', 'b']].map((taskIds) => ({ placement: 'leader', hosts: taskIds.map(hostOf) }));

describeStatechart(rosterMachine, {
  inputs: [undefined],
  events: () => [
    ...rosters.map((roster) => ({ type: 'roster.changed', roster })),
    ...['a', 'b', null].map((taskId) => ({ type: 'route.changed', taskId })),
  ],
  answers: { sendRoster: () => [undefined] },
  rests: ['awaitingJupyter', 'upToDate'],
  laws: {
    'it rests only once the routed Jupyter has accepted the latest roster': () => {
      let roster: (typeof rosters)[number] | undefined;
      let server: string | null = null;
      let accepted: unknown;
      return ({ move, answered, to }) => {
        if (move?.kind === 'event' && move.event.type === 'roster.changed') roster = move.event['roster'];
        if (move?.kind === 'event' && move.event.type === 'route.changed') server = move.event['taskId'];
        if (move?.kind === 'event') accepted = undefined;
        if (answered?.state === 'done') accepted = answered.input;
        assert.equal(to.matches('awaitingJupyter'), roster?.hosts.some(({ taskId }) => taskId === server) !== true);
        if (to.matches('upToDate')) assert.deepEqual(accepted, { node: { taskId: server, address: `address of ${server}` }, roster });
      };
    },
  },
});
