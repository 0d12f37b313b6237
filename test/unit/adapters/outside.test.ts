/** The probe that checks the gateway as a client would. */
import assert from 'node:assert/strict';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { startGatewayProbe, GatewayClient } from '../../../src/adapters/gateway-client.ts';
import { until } from '../../support/deadline.ts';

test('the probe reports an error status, a timeout and a closed port, and never sends a token', async () => {
  let answer = (response: ServerResponse): void => void response.end('{}');
  const authorizations = new Set<string | undefined>();
  const server = createServer(({ headers }, response) => {
    authorizations.add(headers.authorization);
    answer(response);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const reports: (string | null)[] = [];
  // On a busy machine, any probe may time out first.
  async function expectReport(expected: RegExp): Promise<void> {
    await until(`a report of ${expected}`, () => reports.splice(0).some((why) => expected.test(why ?? 'answered')));
  }
  const end = startGatewayProbe(new GatewayClient(`127.0.0.1:${(server.address() as AddressInfo).port}`), (why) => reports.push(why));
  try {
    await expectReport(/^answered$/);
    answer = (response) => void response.writeHead(503).end();
    await expectReport(/^it answers 503$/);
    answer = () => undefined;
    await expectReport(/^no answer within 1 s$/);
    server.closeAllConnections();
    server.close();
    await expectReport(/ECONNREFUSED|closed|reset/i);
  } finally {
    end();
    server.close();
  }
  assert.deepEqual([...authorizations], [undefined]);
});
