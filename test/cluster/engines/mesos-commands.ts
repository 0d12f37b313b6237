/** Completes the lines that `rig up` prints for a Mesos that is installed in a folder, and adds authentication to the master. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { globSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** The output of `rig up --json`. */
export interface Infrastructure {
  readonly master: string;
  readonly masterCommand: readonly string[];
  readonly agents: readonly { readonly command: readonly string[] }[];
}

export interface MesosCommands {
  /** Contents by path. They must have mode 0600. */
  readonly secretFiles: Readonly<Record<string, string>>;
  readonly environment: Readonly<Record<string, string>>;
  /** Command lines by name: `master`, `agent1` and so on. */
  readonly commands: Readonly<Record<string, readonly string[]>>;
  readonly upOptions: readonly string[];
}

interface Places {
  /** The installation, as this process sees it. */
  readonly folder: string;
  /** The same, as the commands see it. Default: `folder`. */
  readonly installedAt?: string;
  readonly secretsFolder: string;
  /** The PATH to extend. */
  readonly path: string;
}

/** Returns a path relative to the folder. */
export function find(folder: string, pattern: string): string {
  return globSync(pattern, { cwd: folder })[0] ?? assert.fail(`${folder} must be a folder that contains ${pattern}`);
}

export function mesosCommands({ master, masterCommand, agents }: Infrastructure, places: Places): MesosCommands {
  const { folder, installedAt = folder, secretsFolder, path } = places;
  const programs = dirname(resolve(installedAt, find(folder, '{,usr/}{sbin,bin}/mesos-agent')));
  const launchers = dirname(resolve(installedAt, find(folder, '{,usr/}libexec/mesos/mesos-containerizer')));
  const libraries = { LD_LIBRARY_PATH: join(programs, '../lib') };
  const [secret, secretFile, credentials] = [randomUUID(), join(secretsFolder, 'secret'), join(secretsFolder, 'credentials.json')];
  const authentication = ['--authenticate_http_readonly', '--authenticate_http_readwrite'];
  const frameworks = ['--authenticate_http_frameworks', '--http_framework_authenticators=basic'];
  const executors = [`--launcher_dir=${launchers}`, `--executor_environment_variables=${JSON.stringify(libraries)}`];
  return {
    secretFiles: { [secretFile]: secret, [credentials]: JSON.stringify({ credentials: [{ principal: 'regent', secret }] }) },
    environment: { ...libraries, PATH: `${programs}:${path}`, MESOS_LOGGING_LEVEL: 'WARNING' },
    commands: {
      master: [...masterCommand, ...authentication, `--credentials=${credentials}`, ...frameworks, '--allocation_interval=250ms'],
      ...Object.fromEntries(agents.map(({ command }, k) => [`agent${k + 1}`, [...command, ...executors]])),
    },
    upOptions: ['--mesos', `http://${master}`, '--mesos-principal', 'regent', '--mesos-secret-file', secretFile],
  };
}
