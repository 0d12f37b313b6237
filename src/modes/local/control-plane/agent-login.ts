/**
 * The login for the API of the agents that `rig up` prints. It is separate from `mesos-principal`, which belongs to the user's masters and
 * cannot change while the framework exists.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentLogin } from '../../../adapters/mesos-containerizer/agent.ts';
import { hint } from '../../../domain/hint.ts';
import { attempt } from '../../../util/attempt.ts';
import { replaceFile } from '../../../util/files.ts';

/** The value of the agents' `--http_credentials`. */
export const agentLoginFile = (runDir: string): string => join(runDir, 'mesos-agent-login.json');

/** Creates the login unless it exists. It lasts until the cluster stops. */
export function createAgentLogin(runDir: string): void {
  const credentials = [{ principal: 'regent', secret: randomBytes(32).toString('hex') }];
  if (!existsSync(agentLoginFile(runDir))) replaceFile(agentLoginFile(runDir), JSON.stringify({ credentials }), { mode: 0o600 });
}

/** `undefined` if the cluster has none, or this user may not read it. */
export function readAgentLogin(runDir: string): AgentLogin | undefined {
  return attempt(() => JSON.parse(readFileSync(agentLoginFile(runDir), 'utf8')) as { credentials: readonly AgentLogin[] })?.credentials[0];
}

export const restartAgentsFix = (name: string): string => `Restart the agents with the commands that ${hint('rig up', name)} prints.`;
