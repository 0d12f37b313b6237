/** By what the rig's own Mesos master knows its agents and the framework. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface MesosCredentials {
  /** Of all who may speak to the master. */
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

/** Makes them where there are none: they are good for as long as the rig is up. */
export function makeMesosCredentials(runDir: string): MesosCredentials {
  const known = mesosCredentials(runDir);
  if (existsSync(known.all)) return known;
  const secret = (): string => randomBytes(32).toString('hex');
  const agent = { principal: 'agent', secret: secret() };
  const framework = { principal: known.principal, secret: secret() };
  mkdirSync(join(known.all, '..'), { recursive: true, mode: 0o700 });
  writeFileSync(known.agent, JSON.stringify(agent), { mode: 0o600 });
  writeFileSync(known.secretFile, `${framework.secret}\n`, { mode: 0o600 });
  // Last, and whole: it says that the others are there.
  writeFileSync(`${known.all}.new`, JSON.stringify({ credentials: [agent, framework] }), { mode: 0o600 });
  renameSync(`${known.all}.new`, known.all);
  return known;
}
