/** A kernel client such as a script or an editor has: it reconnects with nothing but its session id. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { until, within } from '../../../support/deadline.ts';
import { token, type Fleet } from './fleet.ts';

interface Message {
  readonly msg_type: string;
  readonly parent_header: { readonly msg_id?: string };
  readonly content: { readonly text?: string; readonly execution_state?: string; readonly ename?: string; readonly evalue?: string };
}

export class KernelClient {
  readonly id: string;
  readonly messages: Message[] = [];
  readonly #fleet: Fleet;
  readonly #session = randomUUID();
  #socket: WebSocket | undefined;

  private constructor(fleet: Fleet, id: string) {
    this.#fleet = fleet;
    this.id = id;
  }

  /** Starts a kernel, in a session if there is a notebook, and connects to it. */
  static async start(fleet: Fleet, notebook?: string, name = 'python3'): Promise<KernelClient> {
    const session = { path: notebook, name: notebook?.split('/').at(-1), type: 'notebook', kernel: { name } };
    const { id } =
      notebook === undefined
        ? await fleet.api<{ id: string }>('POST', 'kernels', { name })
        : (await fleet.api<{ kernel: { id: string } }>('POST', 'sessions', session)).kernel;
    const client = new KernelClient(fleet, id);
    await client.connect();
    return client;
  }

  get restarts(): number {
    return this.messages.filter(({ content }) => content.execution_state === 'restarting').length;
  }

  async connect(): Promise<void> {
    this.disconnect();
    this.#socket = new WebSocket(`ws://${this.#fleet.host}/api/kernels/${this.id}/channels?token=${token}&session_id=${this.#session}`);
    this.#socket.on('message', (data: Buffer) => this.messages.push(JSON.parse(data.toString()) as Message));
    this.#socket.on('error', () => undefined);
    await within('the WebSocket opens', once(this.#socket, 'open'));
  }

  disconnect(): void {
    this.#socket?.close();
  }

  /** Returns the id of the request. */
  send(channel: string, type: string, content: object, metadata: object = {}): string {
    const header = { msg_id: randomUUID(), msg_type: type, session: this.#session, username: 'test', version: '5.3' };
    this.#socket?.send(JSON.stringify({ channel, header, parent_header: {}, metadata, content }));
    return header.msg_id;
  }

  execute(code: string, cellId?: string): string {
    return this.send('shell', 'execute_request', { code, silent: false, allow_stdin: true }, { cellId });
  }

  of(request: string, type: string): readonly Message[] {
    return this.messages.filter(({ msg_type, parent_header }) => msg_type === type && parent_header.msg_id === request);
  }

  printed(request: string): string {
    const errors = this.of(request, 'error').map(({ content }) => `${content.ename}: ${content.evalue}`);
    return [...this.of(request, 'stream').map(({ content }) => content.text), ...errors].join('').trim();
  }

  /** Waits for the end of a cell, and returns its output. */
  async result(request: string): Promise<string> {
    const isIdle = (): boolean => this.of(request, 'status').some(({ content }) => content.execution_state === 'idle');
    await until('the cell ends', () => this.of(request, 'execute_reply').length > 0 && isIdle(), 40_000, 10);
    return this.printed(request);
  }

  run(code: string): Promise<string> {
    return this.result(this.execute(code));
  }

  /** The task id of the kernel's container, and the kernel's process id. */
  async location(): Promise<readonly [string, string]> {
    const [taskId = '', pid = ''] = (await this.run('print(__import__("socket").gethostname(), __import__("os").getpid())'))
      .split(/\s/)
      .slice(-2);
    return [taskId, pid];
  }

  async shutDown(): Promise<void> {
    this.disconnect();
    await this.#fleet.api('DELETE', `kernels/${this.id}`);
  }
}
