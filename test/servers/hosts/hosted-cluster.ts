/** A local cluster on a test host, as its operator and its users see it. */
import assert from 'node:assert/strict';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { type CommandResult } from '../../../src/util/process.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { until } from '../../support/deadline.ts';
import type { TestHost } from './test-host.ts';

export interface LocalStatus extends ClusterStatus {
  readonly commandVersion: string;
  readonly processes: readonly { readonly role: string; readonly pid: number | null }[];
}

export const tasksOf = ({ containers }: ClusterStatus): readonly string[] => containers.map(({ taskId }) => taskId).sort();

export class HostedCluster {
  readonly host: TestHost;
  readonly name: string;
  /** With the token. */
  readonly jupyterUrl: string;
  /** The `regent` that commands run. */
  launcher: string;

  constructor(host: TestHost, name: string, jupyterUrl: string, launcher: string) {
    this.host = host;
    this.name = name;
    this.jupyterUrl = jupyterUrl;
    this.launcher = launcher;
  }

  attempt(...args: string[]): Promise<CommandResult> {
    return this.host.run(['env', `REGENT_NAME=${this.name}`, this.launcher, ...args]);
  }

  async run(...args: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(...args);
    assert.equal(exitCode, 0, `${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  }

  async status(): Promise<LocalStatus> {
    return JSON.parse(await this.run('status', '--json')) as LocalStatus;
  }

  /** Waits for a healthy status that `accept` also accepts. */
  healthy(accept: (status: LocalStatus) => boolean = () => true): Promise<LocalStatus> {
    const poll = async (): Promise<LocalStatus | null> => {
      const status = await this.status().catch(() => null);
      return status?.whole === true && accept(status) ? status : null;
    };
    return until('the cluster is healthy', poll, 180_000, 1_000);
  }

  /** Runs a script as root in the container NAME-k. */
  inContainer(k: number, script: string): Promise<string> {
    return this.run('ssh', '--root', `${this.name}-${k}`, '--', script);
  }

  /** Uses the original URL and token. */
  download(file: string): Promise<string> {
    const url = new URL(this.jupyterUrl);
    url.pathname = `/files/${file}`;
    return this.host.sh(`curl --fail --silent --show-error ${shellQuote(url.href)}`);
  }
}
