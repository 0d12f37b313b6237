/** The credentials with which the agents and the framework authenticate to the embedded Mesos master. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../../util/files.ts';

export interface MesosCredentials {
  /** The master's file, which lists all credentials. */
  readonly all: string;
  readonly agent: string;
  /** The framework's principal, and the file with its secret. */
  readonly principal: string;
  readonly secretFile: string;
}

export function mesosCredentials(runDir: string): MesosCredentials {
  const folder = join(runDir, 'mesos-credentials');
  return { all: join(folder, 'all.json'), agent: join(folder, 'agent.json'), principal: 'regent', secretFile: join(folder, 'secret') };
}

/** Creates the credentials unless they exist. They last until the cluster stops. */
export function createMesosCredentials(runDir: string): MesosCredentials {
  const files = mesosCredentials(runDir);
  if (existsSync(files.all)) return files;
  const secret = (): string => randomBytes(32).toString('hex');
  const agent = { principal: 'agent', secret: secret() };
  const framework = { principal: files.principal, secret: secret() };
  mkdirSync(join(files.all, '..'), { recursive: true, mode: 0o700 });
  writeFileSync(files.agent, JSON.stringify(agent), { mode: 0o600 });
  writeFileSync(files.secretFile, `${framework.secret}\n`, { mode: 0o600 });
  // This file is written last and atomically, because its existence implies that the others are complete.
  replaceFile(files.all, JSON.stringify({ credentials: [agent, framework] }), { mode: 0o600 });
  return files;
}
