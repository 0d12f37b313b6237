/** A temporary account of the host that owns the notebook folder. It has no home and no password, and cannot log in. */
import { execFileSync } from 'node:child_process';
import { scheduleCleanup } from '../../../../support/cleanup.ts';

const firstId = 3_000_000 + 3 * process.pid;
const account = `regent-test-${process.pid}`;

export const owner = { uid: firstId, gid: firstId + 1 };
/** The owner's second group. */
export const team = { name: `${account}-team`, gid: firstId + 2 };

/** Creates the account, and removes it when this process exits. It also joins `users`, which is a system group in the node image. */
export function createOwner(): void {
  scheduleCleanup('userdel "$1"; groupdel "$1"; groupdel "$2"', [account, team.name]);
  execFileSync('groupadd', [`--gid=${owner.gid}`, account]);
  execFileSync('groupadd', [`--gid=${team.gid}`, team.name]);
  const ids = [`--uid=${owner.uid}`, `--gid=${owner.gid}`, `--groups=${team.name},users`];
  const noLogin = ['--system', '--no-log-init', '--home-dir=/nonexistent', '--shell=/usr/sbin/nologin'];
  execFileSync('useradd', [...ids, ...noLogin, account], { stdio: 'pipe' });
}
