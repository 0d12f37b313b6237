/** A client that uses Jupyter as VS Code does: through @jupyterlab/services, with its session names, cell ids and hidden requests. */
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { WebSocket } from 'ws';
import { installFixture } from '../../../fixtures/install.ts';
import { until, within } from '../../../support/deadline.ts';

type Json = Record<string, unknown>;

interface Message {
  readonly header: { readonly msg_type: string };
  readonly content: Json;
}

interface Signal<T> {
  connect(slot: (sender: unknown, value: T) => void): void;
}

interface Connection {
  readonly id: string;
  readonly statusChanged: Signal<string>;
  requestExecute(
    content: Json,
    disposeOnDone: boolean,
    metadata: Json,
  ): { done: Promise<Message>; onIOPub: (message: Message) => void; onStdin: (message: Message) => void };
  requestComplete(content: Json): Promise<Message>;
  requestKernelInfo: () => Promise<Message | null>;
  sendInputReply(content: Json, parent: unknown): void;
  interrupt(): Promise<void>;
  shutdown(): Promise<void>;
  dispose(): void;
}

interface Shell {
  readonly messageReceived: Signal<{ content?: unknown[] }>;
  send(message: Json): void;
  shutdown(): Promise<void>;
}

interface Services {
  ServerConnection: { makeSettings(options: Json): unknown };
  KernelAPI: { startNew(options: Json, settings: unknown): Promise<unknown> };
  SessionAPI: { startSession(options: Json, settings: unknown): Promise<{ kernel: unknown }> };
  TerminalAPI: { startNew(settings: unknown): Promise<unknown> };
  KernelConnection: new (options: Json) => Connection;
  TerminalConnection: new (options: Json) => Shell;
}

/** Installs the library unless it is cached, so call it once outside a test's network namespace. */
export function loadServices(): Services {
  const load = createRequire(join(installFixture('jupyterlab').folder, 'package.json'));
  load('@jupyterlab/coreutils').PageConfig.setOption('terminalsAvailable', 'true');
  return { ...load('@jupyterlab/services'), ...load('@jupyterlab/services/lib/terminal/default') } as Services;
}

export class Kernel {
  /** How often the server has reported that the kernel died. */
  restarts = 0;
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
    // The library sends this request at each reconnect, and does not handle its cancellation by a restart.
    const requestKernelInfo = connection.requestKernelInfo.bind(connection);
    connection.requestKernelInfo = () => requestKernelInfo().catch(() => null);
    // `iopubMessage` omits the server's report if a message of the new kernel arrives in the same packet.
    connection.statusChanged.connect((_, status) => {
      if (status === 'autorestarting') this.restarts += 1;
    });
  }

  /** Runs the cell with this index in the editor's own document. */
  cell(index: number, code: string): Promise<Json[]> {
    return this.#execute({ code, store_history: true }, { cellId: `vscode-notebook-cell:/home/ann/copy.ipynb#W${index}sZmlsZQ%3D%3D` });
  }

  hidden(code: string): Promise<Json[]> {
    return this.#execute({ code, store_history: false }, {});
  }

  /** Waits for a reply. A server with `--gateway-url` drops the requests that it gets while it reconnects. */
  async untilConnected(): Promise<void> {
    const replies = (): Promise<unknown> => within('a reply', this.connection.requestKernelInfo(), 2_000).catch(() => null);
    await until('the kernel replies', replies, 90_000, 100);
  }

  /** Returns the messages of a request, with adjacent text joined. Answers a prompt, and interrupts code that prints "waiting". */
  async #execute(content: Json, metadata: Json): Promise<Json[]> {
    const future = this.connection.requestExecute({ silent: false, stop_on_error: false, allow_stdin: true, ...content }, true, metadata);
    const messages: Json[] = [];
    future.onStdin = ({ header }) => this.connection.sendInputReply({ status: 'ok', value: 'typed' }, header);
    future.onIOPub = ({ header, content: received }) => {
      const last = messages.at(-1);
      if (header.msg_type === 'stream' && last?.['name'] === received['name'] && last !== undefined)
        last['text'] = `${String(last['text'])}${String(received['text'])}`;
      else messages.push({ type: header.msg_type, ...received, traceback: undefined });
      if (messages.at(-1)?.['text'] === 'waiting\n') void this.connection.interrupt();
    };
    const { status, execution_count, ename } = (await within('the cell ends', future.done, 90_000)).content;
    return [...messages, { type: 'execute_reply', status, execution_count, ename }];
  }
}

export const printed = (messages: readonly Json[]): string =>
  messages.flatMap(({ text }) => (typeof text === 'string' ? [text] : [])).join('');

export class Editor {
  readonly #services = loadServices();
  readonly #settings: unknown;
  readonly #kernels: Kernel[] = [];

  constructor(host: string, token: string) {
    const urls = { baseUrl: `http://${host}/`, wsUrl: `ws://${host}/` };
    this.#settings = this.#services.ServerConnection.makeSettings({ ...urls, token, appendToken: true, WebSocket });
  }

  /** Starts a kernel for a local notebook, or else for the server's notebook at `path`. */
  async startSession(path?: string): Promise<Kernel> {
    const names = { path: path ?? `copy-jvsc-${randomUUID()}-${randomUUID()}.ipynb`, name: path ?? `copy-${randomUUID()}.ipynb` };
    const options = { ...names, type: 'notebook', kernel: { name: 'python3' } };
    return this.#connect((await this.#services.SessionAPI.startSession(options, this.#settings)).kernel);
  }

  /** Starts a kernel without a session or a path. */
  async startKernel(): Promise<Kernel> {
    return this.#connect(await this.#services.KernelAPI.startNew({ name: 'python3' }, this.#settings));
  }

  attach({ connection }: Kernel): Promise<Kernel> {
    return this.#connect({ id: connection.id, name: 'python3' });
  }

  /** Runs a command in a new terminal, and returns its output. */
  async inTerminal(command: string): Promise<string> {
    const model = await this.#services.TerminalAPI.startNew(this.#settings);
    const shell = new this.#services.TerminalConnection({ model, serverSettings: this.#settings });
    let shown = '';
    shell.messageReceived.connect((_, { content = [] }) => void (shown += content.join('')));
    shell.send({ type: 'stdin', content: [`printf '<%s>' "$(${command})"; echo END$?\n`] });
    await until('the command ends', () => shown.includes('END0'), 60_000, 50);
    await shell.shutdown();
    return /<(?!%s)([^<]*)>END0/.exec(shown)?.[1]?.replaceAll('\r', '') ?? shown;
  }

  close(): void {
    for (const { connection } of this.#kernels) connection.dispose();
  }

  async #connect(model: unknown): Promise<Kernel> {
    const kernel = new Kernel(new this.#services.KernelConnection({ model, serverSettings: this.#settings }));
    this.#kernels.push(kernel);
    await kernel.untilConnected();
    return kernel;
  }
}
