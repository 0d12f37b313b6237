/**
 * What a workstation remembers of the deployments that it has used. All of it can be fetched again over SSH.
 * Errors are therefore ignored: a damaged or unwritable cache only makes commands slower.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { replaceFile } from '../../../util/files.ts';
import type { Deployment } from '../deployment.ts';
import type { Settings } from '../../../domain/settings.ts';
import { attempt } from '../../../util/attempt.ts';

export type SshSettings = Pick<Settings, 'sshUser' | 'sshConfig'>;

export interface KnownDeployment extends SshSettings {
  readonly deployment: Deployment;
  /** The API client certificate and key, in PEM. */
  readonly credentials?: string | undefined;
  /** Set after only SSH reached the daemon, for example through a jump host. */
  readonly sshOnlyUntilMs?: number | undefined;
}

const format = 1;

export function workstationCache(): string {
  const { XDG_CACHE_HOME: cache = '' } = process.env;
  return join(isAbsolute(cache) ? cache : join(homedir(), '.cache'), 'regent');
}

export const folderOf = (name: string): string => join(workstationCache(), 'deployments', name);

/** The cached deployments of that name. There can be several. */
export function knownDeployments(name: string): readonly KnownDeployment[] {
  const read = (file: string): readonly KnownDeployment[] => {
    const entry = JSON.parse(readFileSync(join(folderOf(name), file), 'utf8')) as KnownDeployment & { readonly format: unknown };
    return entry.format === format && file === `${entry.deployment.id}.json` && entry.deployment.hosts.length > 0 ? [entry] : [];
  };
  return (attempt(() => readdirSync(folderOf(name))) ?? []).flatMap((file) => attempt(() => read(file)) ?? []);
}

export function saveKnown(known: KnownDeployment): KnownDeployment {
  const { name, id } = known.deployment;
  attempt(() => {
    const file = join(folderOf(name), `${encodeURIComponent(id)}.json`);
    mkdirSync(folderOf(name), { recursive: true, mode: 0o700 });
    replaceFile(file, JSON.stringify({ ...known, format }), { mode: 0o600, suffix: `.${process.pid}` });
  });
  return known;
}

/** Makes `--name` find the deployment. It supersedes an earlier one on the same hosts. */
export function rememberDeployment(deployment: Deployment, { sshUser, sshConfig }: SshSettings): KnownDeployment {
  const all = knownDeployments(deployment.name);
  for (const other of all) {
    const { id, hosts } = other.deployment;
    const sharesHost = other.sshConfig === sshConfig && hosts.some(({ ssh }) => deployment.hosts.some((host) => host.ssh === ssh));
    if (id !== deployment.id && sharesHost) forgetDeployment(deployment.name, id);
  }
  return saveKnown({ ...all.find((other) => other.deployment.id === deployment.id), deployment, sshUser, sshConfig });
}

/** @param id default: all deployments of that name */
export function forgetDeployment(name: string, id?: string): void {
  attempt(() => rmSync(join(folderOf(name), id === undefined ? '' : `${encodeURIComponent(id)}.json`), { recursive: true }));
}
