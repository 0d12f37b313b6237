/** An SSH server on loopback whose commands and sockets a test scripts. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import ssh2, { type Connection, type ServerChannel } from 'ssh2';
import { makeKeyPair } from '../../../../src/adapters/ssh/key-ring.ts';

export const keyPair = makeKeyPair('test');

export class ScriptedServer {
  port = 0;
  /** All connections so far. */
  readonly sockets: Socket[] = [];
  readonly channels: ServerChannel[] = [];
  hostKey = keyPair.privateKey;
  hostname = 'host';
  refusesConnections = false;
  /** Disconnects in an orderly way instead of accepting a login. */
  endsLogins = false;
  /** Gets each command or socket path. `null` refuses the channel. */
  handle: ((channel: ServerChannel, request: string) => void) | null = () => undefined;

  static async start(t: TestContext): Promise<ScriptedServer> {
    const scripted = new ScriptedServer();
    const serve = (client: Connection): void => {
      client.on('authentication', (context) => (scripted.endsLogins ? client.end() : context.accept())).on('error', () => undefined);
      client.on('session', (accept) => accept().on('exec', (open, refuse, { command }) => scripted.#open(open, refuse, command)));
      client.on('openssh.streamlocal', (open, refuse, { socketPath }) => scripted.#open(open, refuse, socketPath));
    };
    const listener = createServer({ noDelay: true }, (socket) => {
      scripted.sockets.push(socket);
      // ssh2 opens UNIX sockets only on a server that calls itself OpenSSH.
      if (scripted.refusesConnections) socket.destroy();
      else new ssh2.Server({ hostKeys: [scripted.hostKey], ident: 'OpenSSH_10.0' }, serve).injectSocket(socket);
    }).listen(0, '127.0.0.1');
    await once(listener, 'listening');
    scripted.port = (listener.address() as AddressInfo).port;
    t.after(() => {
      scripted.cut();
      listener.close();
    });
    return scripted;
  }

  cut(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  #open(open: () => ServerChannel, refuse: () => void, request: string): void {
    if (request === 'echo "$HOSTNAME"') return exit(open(), 0, `${this.hostname}\n`);
    if (this.handle === null) return refuse();
    const channel = open();
    this.channels.push(channel);
    this.handle(channel, request);
  }
}

/** Whether the client has closed the channel. */
export const isClosed = (channel: ServerChannel | undefined): boolean =>
  (channel as { incoming?: { state: string } } | undefined)?.incoming?.state === 'closed';

export function exit(channel: ServerChannel, code: number, stdout = '', stderr = ''): void {
  channel.stderr.write(stderr);
  channel.write(stdout, () => {
    channel.exit(code);
    channel.end();
  });
}
