import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { shellQuote } from '../../../../src/util/shell.ts';
import { token, type Fleet } from '../kernels/fleet.ts';

export interface World {
  readonly fleet: Fleet;
  readonly browser: Browser;
}

export const imagePackages = '/opt/jupyter/lib/python3.13/site-packages';

/** Requests a path of the serving Jupyter that is outside its /api. */
export const request = (fleet: Fleet, path: string): Promise<Response> =>
  fetch(`http://${fleet.host}${path}`, { headers: { authorization: `token ${token}`, connection: 'close' } });

/** Writes the wheels of wheels.py into /shared/wheels. */
export function addWheels({ share }: Fleet): void {
  mkdirSync(join(share, 'wheels'));
  execFileSync('/usr/bin/python3', ['-B', join(import.meta.dirname, 'wheels.py'), join(share, 'wheels')]);
}

/** Runs a command in the leader as sshd would for the notebook user, and returns all of its output. */
export function logIn({ leader }: Fleet, command: string): string {
  const environment = `HOME=/home/regent PATH=/usr/local/bin:/usr/bin:/bin SSH_ORIGINAL_COMMAND=${shellQuote(command)}`;
  const output = leader.container.inside(`chpst -u regent:regent env -i ${environment} /usr/lib/regent/login 2>&1 || echo FAILED`);
  assert.doesNotMatch(output, /FAILED\n$/);
  return output.trim();
}

export const install = (fleet: Fleet, names: string): string => logIn(fleet, `pip install -q --no-index -f /shared/wheels ${names}`);
