/** One test's subfolder of the notebook folder, as the host, Jupyter and the containers see it. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, mkdtempSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Response } from 'undici';
import { readClusterFiles } from '../../../../../src/modes/local/access/cluster-files.ts';
import { openChaosCluster } from '../../../../../src/modes/local/chaos/cluster.ts';
import { command } from '../../../../../src/util/process.ts';
import type { ChaosCluster } from '../../../../../src/operations/verify/chaos/cluster.ts';
import { startKernel, type RunCode } from '../../lifecycle/notebook-user.ts';
import { healthy, name } from '../../test-cluster.ts';
import { owner } from './owner.ts';

export class Workspace implements AsyncDisposable {
  readonly cluster: ChaosCluster;
  readonly root = readClusterFiles(name).cluster.notebookDir ?? assert.fail('the cluster has no notebook folder');
  readonly hostPath = mkdtempSync(join(this.root.path, 'work-'));
  /** Relative to Jupyter's root. */
  readonly path = basename(this.hostPath);

  private constructor(cluster: ChaosCluster) {
    this.cluster = cluster;
    chownSync(this.hostPath, owner.uid, owner.gid);
    chmodSync(this.hostPath, 0o755);
  }

  static async open(): Promise<Workspace> {
    return new Workspace(await openChaosCluster(name));
  }

  /** Runs a script in the subfolder on the host, and returns its output. */
  async asRoot(script: string, ...args: readonly string[]): Promise<string> {
    return (await command('sh', ['-ec', `cd "$0"; umask 022; ${script}`, this.hostPath, ...args], { timeoutMs: 300_000 })).trim();
  }

  asOwner(script: string, ...args: readonly string[]): Promise<string> {
    const user = `setpriv --reuid=${owner.uid} --regid=${owner.gid} --init-groups --reset-env`;
    return this.asRoot(`exec ${user} sh -ec "$@"`, script, 'sh', ...args);
  }

  /** Runs a script in the subfolder in Jupyter's container, and returns its output. */
  async inLeader(script: string, user = 'regent'): Promise<string> {
    const { containers, leader } = await healthy();
    const id = containers.find(({ taskId }) => taskId === leader)?.containerId ?? assert.fail('no leader');
    const exec = ['-H', readClusterFiles(name).cluster.dockerHost, 'exec', '-u', user, id];
    return (await command('docker', [...exec, 'sh', '-ec', `cd /shared/notebooks/${this.path}; ${script}`])).trim();
  }

  request(method: string, route: string, body?: object): Promise<Response> {
    const headers = { authorization: `token ${this.cluster.token}` };
    return this.cluster.outside.ask(route, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  }

  /** Sends a request that must succeed, and returns the JSON of its response. */
  async api<T>(method: string, route: string, body?: object): Promise<T> {
    const response = await this.request(method, `/api/${route}`, body);
    const text = await response.text();
    assert.ok(response.ok, `${method} ${route}: ${response.status} ${text}`);
    return JSON.parse(text || 'null') as T;
  }

  contents<T>(method: string, file: string, body?: object): Promise<T> {
    return this.api(method, join('contents', this.path, file), body);
  }

  save(file: string, content: string): Promise<void> {
    return this.contents('PUT', file, { type: 'file', format: 'text', content });
  }

  async read(file: string): Promise<string> {
    return (await this.contents<{ content: string }>('GET', file)).content;
  }

  async restoreOldest(file: string, to = file): Promise<void> {
    const query = `path=${this.path}/${file}`;
    const { versions } = await this.api<{ versions: { id: string }[] }>('GET', `regent/versions?${query}`);
    const { id } = versions.at(-1) ?? assert.fail(`${file} has no version`);
    await this.api('POST', `regent/versions/restore?${query}&id=${id}&to=${this.path}/${to}`, {});
  }

  /** Starts a notebook's kernel, and returns a function that runs a cell in it. */
  startKernel(notebook = 'work.ipynb'): Promise<RunCode> {
    return startKernel(this.cluster, `${this.path}/${notebook}`);
  }

  async sessions(): Promise<readonly Session[]> {
    return (await this.api<Session[]>('GET', 'sessions')).filter(({ path }) => path.startsWith(this.path));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      for (const { id } of await this.sessions()) await this.api('DELETE', `sessions/${id}`);
    } finally {
      await this.cluster.close();
      rmSync(this.hostPath, { recursive: true, force: true });
    }
  }
}

interface Session {
  readonly id: string;
  readonly path: string;
  readonly kernel: { readonly id: string };
}
