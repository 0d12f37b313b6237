/** Uses Jupyter from another network namespace. It never retries a save or a read. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { Deadline, within } from '../../../support/deadline.ts';
import { closeInput, type PipedProcess } from './namespace.ts';

/** Long, because a save that the client abandons could overwrite a later one. */
const timeoutMs = 120_000;

export interface ClientOptions {
  readonly ca?: string;
  /** Multiplies the timeouts, for a server whose clock runs that much slower. */
  readonly slowdown?: number;
}

export class JupyterClient implements AsyncDisposable {
  readonly #url: URL;
  readonly #folder = mkdtempSync(join(tmpdir(), 'jupyter-client-'));
  readonly #protocol: typeof http | typeof https;
  readonly #agent: http.Agent;
  readonly #forwarder: PipedProcess;
  readonly #slowdown: number;

  private constructor(pid: number, url: URL, { ca, slowdown = 1 }: ClientOptions) {
    this.#url = url;
    this.#slowdown = slowdown;
    this.#protocol = url.protocol === 'https:' ? https : http;
    const socketPath = join(this.#folder, 'socket');
    const options = { keepAlive: true, timeout: 2_000, socketPath, ca };
    this.#agent = new this.#protocol.Agent(options);
    const forward = [process.execPath, join(import.meta.dirname, 'forward.ts'), socketPath, url.hostname, url.port || '443'];
    this.#forwarder = spawn('nsenter', [`--target=${pid}`, '--net', ...forward], { stdio: ['pipe', 'pipe', 'inherit'] });
  }

  /** Connects from the network namespace of process `pid`. The URL includes the token, and its folder is the base URL. */
  static async open(pid: number, url: string, options: ClientOptions = {}): Promise<JupyterClient> {
    const client = new JupyterClient(pid, new URL(url), options);
    await within('the forwarder starts', once(client.#forwarder.stdout, 'data'));
    return client;
  }

  /** After a rotation. */
  useTokenOf(url: string): void {
    this.#url.search = new URL(url).search;
  }

  async save(file: string, content: string): Promise<void> {
    await this.request('PUT', `/api/contents/${file}`, { type: 'file', format: 'text', content });
  }

  /** Resolves to `null` if the file does not exist. */
  async read(file: string): Promise<string | null> {
    const body = await this.request('GET', `/api/contents/${file}?type=file&format=text`);
    return body === null ? null : (JSON.parse(body) as { content: string }).content;
  }

  /** Resolves to the kernel's id. */
  async startKernel(): Promise<string> {
    return (JSON.parse(String(await this.request('POST', '/api/kernels', {}))) as { id: string }).id;
  }

  async stopKernel(id: string): Promise<void> {
    await this.request('DELETE', `/api/kernels/${id}`);
  }

  runInKernel(id: string, code: string, keepsHistory = false): Promise<string> {
    const options = { agent: this.#agent, timeoutMs: 15_000 * this.#slowdown, handshakeTimeout: 8_000 * this.#slowdown };
    return runCell(this.#channelsUrl(id), code, keepsHistory, options);
  }

  async connectToKernel(id: string): Promise<WebSocket> {
    const socket = new WebSocket(this.#channelsUrl(id), { agent: this.#agent });
    await once(socket, 'open');
    return socket;
  }

  /** The socket is not open yet, so that the caller can listen for the output that a terminal sends first. */
  terminalSocket(name: string): WebSocket {
    const url = new URL(`terminals/websocket/${name}${this.#url.search}`, this.#url);
    return new WebSocket(url.href.replace('http', 'ws'), { agent: this.#agent });
  }

  #channelsUrl(id: string): string {
    return new URL(`api/kernels/${id}/channels${this.#url.search}`, this.#url).href.replace('http', 'ws');
  }

  /** Runs code in a new kernel and resolves to its output. The kernel is shut down in the background. */
  async runCell(code: string): Promise<string> {
    const id = await this.startKernel();
    try {
      return await this.runInKernel(id, code);
    } finally {
      this.stopKernel(id).catch(() => undefined);
    }
  }

  /** Kernels have the lowest CPU priority, so one may time out while a new container starts on the same CPUs. */
  async assertCellRuns(): Promise<void> {
    const deadline = new Deadline(30_000 * this.#slowdown);
    let output: string;
    do output = await this.runCell('print(6 * 7)').catch(String);
    while (/timed out|did not answer/.test(output) && !deadline.isOver);
    assert.equal(output, '42\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    await closeInput(this.#forwarder);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Resolves to the body, or to `null` if a GET finds nothing. */
  async request(method: string, path: string, body?: object): Promise<string | null> {
    const headers = { authorization: `token ${this.#url.searchParams.get('token')}` };
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      this.#protocol
        .request(
          new URL(path.replace(/^\//, ''), this.#url),
          { method, headers, agent: this.#agent, signal: AbortSignal.timeout(timeoutMs * this.#slowdown) },
          resolve,
        )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
    const answer = await text(response);
    if (method === 'GET' && response.statusCode === 404) return null;
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${method} ${path}: ${response.statusCode} ${answer.slice(0, 200)}`);
    return answer;
  }
}
