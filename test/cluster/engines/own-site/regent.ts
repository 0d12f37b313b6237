/** Regent on one host of the site, as its operator runs it. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { ClusterStatus } from '../../../../src/domain/monitoring/status.ts';
import { cacheDirectory } from '../../../../src/host/cache.ts';
import { installationRoot } from '../../../../src/util/installation.ts';
import type { CommandResult } from '../../../../src/util/process.ts';
import { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { until } from '../../../support/deadline.ts';
import type { Host, Service } from './host.ts';
import { etcdUrl, mesosUrl } from './site.ts';

export type Config = Readonly<Record<string, unknown>>;

export class Regent {
  readonly host: Host;
  readonly #launcher: readonly string[];
  readonly #services = new Map<'run' | 'gateway', Service>();

  /** @param checkout default: this one */
  constructor(host: Host, checkout?: string) {
    this.host = host;
    this.#launcher = checkout ? [join(checkout, 'regent')] : ['env', `REGENT_CACHE=${cacheDirectory()}`, join(installationRoot, 'regent')];
  }

  /** Writes the manual's regent.yaml, with these settings added. `undefined` removes one. */
  configure(image: string, changes: Config = {}): void {
    const manual = {
      name: 'site',
      mesos: mesosUrl,
      'mesos-principal': 'regent',
      'mesos-secret-file': '/srv/secret',
      containerizer: 'mesos',
      image,
      network: 'calico',
      storage: '/srv/regent',
      'infra-etcd': etcdUrl,
      'key-file': '/srv/key',
      listen: '127.0.0.1:8888',
    };
    this.host.write('/srv/secret', 'secret');
    this.host.write('/srv/regent.yaml', stringify({ ...manual, ...changes }));
  }

  run(command: string, ...args: readonly string[]): Promise<CommandResult> {
    return this.host.run(this.#argv(command, args));
  }

  must(command: string, ...args: readonly string[]): Promise<string> {
    return this.host.must(this.#argv(command, args));
  }

  async image(): Promise<{ readonly tag: string; readonly path: string }> {
    return JSON.parse(await this.host.must([...this.#launcher, 'image', '--json'])) as { tag: string; path: string };
  }

  /** Starts or restarts the daemon or the gateway. */
  async start(command: 'run' | 'gateway'): Promise<Service> {
    await this.#services.get(command)?.stop();
    const service = this.host.start(command, this.#argv(command, []));
    this.#services.set(command, service);
    return service;
  }

  get daemon(): Service {
    return this.#services.get('run') ?? assert.fail('no daemon was started');
  }

  async stop(): Promise<void> {
    for (const service of this.#services.values()) await service.stop();
  }

  /** Resolves to the output of `status` once it matches. */
  async statusSays(pattern: RegExp): Promise<string> {
    let text = '';
    const matches = async (): Promise<boolean> => pattern.test((text = (await this.run('status')).stdout));
    await until(`status matches ${pattern}`, matches, 180_000, 1_000).catch((cause: unknown) => assert.fail(`${String(cause)}\n${text}`));
    return text;
  }

  async healthy(isAwaited: (status: ClusterStatus) => boolean = () => true): Promise<ClusterStatus> {
    const check = async (): Promise<ClusterStatus | null> => {
      const status = JSON.parse((await this.run('status', '--json')).stdout || '{}') as ClusterStatus;
      return status.whole && isAwaited(status) && (await this.run('status', '--check')).exitCode === 0 ? status : null;
    };
    return until('the cluster is healthy', check, 240_000, 1_000).catch(async () => assert.fail((await this.run('status')).stdout));
  }

  /** Connects through this host's gateway. */
  async jupyter(): Promise<JupyterClient> {
    return JupyterClient.open(this.host.pid, (await this.must('token', '--url')).trim().replace('/lab', '/'));
  }

  #argv(command: string, args: readonly string[]): readonly string[] {
    return [...this.#launcher, command, '--config', '/srv/regent.yaml', ...args];
  }
}
