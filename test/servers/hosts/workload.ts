/**
 * workload.ts URL STOP_FILE: saves and reads files through the gateway until STOP_FILE exists, on new and on reused connections, without
 * retries. Prints the number of requests and the failures as JSON.
 */
import { existsSync } from 'node:fs';
import { Agent, request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const [jupyterUrl = '', stopFile = ''] = process.argv.slice(2);
const headers = { authorization: `token ${new URL(jupyterUrl).searchParams.get('token')}` };
const failures: string[] = [];
let requests = 0;

async function client(keepAlive: boolean): Promise<void> {
  const agent = new Agent({ keepAlive });
  const url = new URL(`/api/contents/workload-${keepAlive}.txt`, jupyterUrl);
  const send = async (method: string, body?: object): Promise<unknown> => {
    requests += 1;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, { method, agent, headers, signal: AbortSignal.timeout(60_000) }, resolve)
        .on('error', reject)
        .end(JSON.stringify(body));
    });
    const answer = await text(response);
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${method}: ${response.statusCode} ${answer}`);
    return (JSON.parse(answer) as { readonly content: unknown }).content;
  };
  while (!existsSync(stopFile)) {
    const content = String(requests);
    try {
      await send('PUT', { type: 'file', format: 'text', content });
      if ((await send('GET')) !== content) throw new Error('stale read');
    } catch (error) {
      failures.push(`${new Date().toISOString()} keepAlive=${keepAlive} ${String(error)}`);
    }
    await delay(150);
  }
  agent.destroy();
}

await Promise.all([client(true), client(false)]);
process.stdout.write(JSON.stringify({ requests, failures }));
