/**
 * An HTTP proxy for etcd. It forwards a given number of requests, and then breaks every connection (`break`) or stops responding (`hang`).
 *
 *     node failing-proxy.ts 3001 http://10.50.0.1:2379 4 break
 */
import { createServer, request } from 'node:http';

const [port = '', target = '', count = '', failure = ''] = process.argv.slice(2);
let left = Number(count);

createServer((incoming, outgoingResponse) => {
  if (left === 0) {
    if (failure === 'break') incoming.socket.destroy();
    return;
  }
  left -= 1;
  const outgoing = request(`${target}${incoming.url ?? ''}`, { method: incoming.method, headers: incoming.headers }, (response) => {
    outgoingResponse.writeHead(response.statusCode ?? 500, response.headers);
    response.pipe(outgoingResponse);
  });
  outgoing.on('error', () => incoming.socket.destroy());
  incoming.pipe(outgoing);
}).listen(Number(port), '0.0.0.0', () => process.stdout.write('open\n'));
