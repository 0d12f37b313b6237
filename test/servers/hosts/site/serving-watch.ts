/** Finds serving Jupyters through the kernel's process table, which works across partitions and does not depend on Regent. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { jupyterPort } from '../../../../src/domain/jupyter/jupyter-route.ts';
import { tryCommand } from '../../../../src/util/process.ts';
import { readIfAlive } from './container-processes.ts';
import type { Server, Site } from './site.ts';

interface Listener {
  readonly server: Server;
  /** The folder in /proc of the container's init. */
  readonly init: string;
  readonly address: string;
}

const listening = new RegExp(`: (\\w{8}):${jupyterPort.toString(16).toUpperCase()} 0{8}:0000 0A `);

export class ServingWatch {
  /** `HOST/ADDRESS` of every Jupyter that was seen listening. */
  readonly seen: Set<string> = new Set();
  readonly #site: Site;
  #isContainerInit = new Map<string, boolean>();

  constructor(site: Site) {
    this.#site = site;
  }

  /** Describes the violation if two Jupyters respond at the same time. */
  async check(): Promise<string | null> {
    const listeners = this.#listeners();
    for (const listener of listeners) this.seen.add(label(listener));
    for (const [index, one] of listeners.entries())
      for (const other of listeners.slice(index + 1))
        // The third probe excludes a handover between the first two.
        if ((await responds(one)) && (await responds(other)) && (await responds(one)))
          return `two Jupyters serve: ${label(one)} and ${label(other)}`;
    return null;
  }

  #listeners(): readonly Listener[] {
    const known = this.#isContainerInit;
    this.#isContainerInit = new Map();
    return this.#site.servers.flatMap((server) =>
      processesOf(server).flatMap((init) => {
        const isInit = known.get(init) ?? /^NSpid:\t\d+\t1$/m.test(readIfAlive(join(init, 'status')));
        this.#isContainerInit.set(init, isInit);
        const hex = isInit ? listening.exec(readIfAlive(join(init, 'net/tcp')))?.[1] : undefined;
        return hex === undefined ? [] : [{ server, init, address: Buffer.from(hex, 'hex').reverse().join('.') }];
      }),
    );
  }
}

const label = ({ server, address }: Listener): string => `${server.name}/${address}`;

async function responds({ init, address }: Listener): Promise<boolean> {
  const probe = `exec 3<>/dev/tcp/${address}/${jupyterPort}; printf 'GET /api HTTP/1.0\\r\\n\\r\\n' >&3; read -r -t 1 <&3`;
  return (await tryCommand('nsenter', [`--net=${init}/ns/net`, 'bash', '--norc', '-ec', probe], { timeoutMs: 3_000 })).exitCode === 0;
}

function processesOf({ host }: Server): readonly string[] {
  const proc = host.path('/proc');
  try {
    return readdirSync(proc).flatMap((entry) => (/^\d+$/.test(entry) ? [join(proc, entry)] : []));
  } catch {
    return [];
  }
}
