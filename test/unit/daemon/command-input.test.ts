import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendOrder, withoutUnknownFields } from '../../../src/api/routes/cluster.ts';
import { validateInput } from '../../../src/daemon/api-request.ts';
import type { OperatorCommand } from '../../../src/domain/changes/operator-commands.ts';

const read = async (input: unknown): Promise<OperatorCommand> =>
  withoutUnknownFields((await validateInput(sendOrder, input)) as OperatorCommand);

test('a valid command keeps only the fields of its type', async () => {
  const commands = [
    { type: 'cluster.pause' },
    { type: 'agent.drain', hostname: 'agent1', kernelWaitMs: 0 },
    { type: 'cluster.scale', size: 5 },
    { type: 'member.replace', taskId: 'a', why: 'disk' },
    { type: 'etcd.recover', taskId: null, shown: { survivor: 'a', possiblyAhead: ['b'] } },
  ];
  for (const command of commands) assert.deepEqual(await read({ ...command, file: 'of another type', more: 1 }), command);
});

test('an incomplete or invalid command is refused, as is a wait that no timer can hold', async () => {
  const commands = [
    null,
    {},
    { type: 'cluster.tearDown' },
    { type: 'agent.drain' },
    { type: 'agent.drain', hostname: '' },
    { type: 'etcd.recover' },
    { type: 'etcd.recover', taskId: null, shown: { survivor: 1, possiblyAhead: [] } },
    ...[2, 10, 3.5, '5', null].map((size) => ({ type: 'cluster.scale', size })),
    ...[-1, 0.5, 2 ** 31, '5', null].map((kernelWaitMs) => ({ type: 'agent.drain', hostname: 'a', kernelWaitMs })),
  ];
  for (const command of commands) await assert.rejects(read(command), { code: 'REGENT_USAGE' }, JSON.stringify(command));
});
