import { addUser, forgetGateway, listUsers, removeUser, resetUser, setUserRole, type User } from '../../api/routes/users.ts';
import type { Options } from '../../config/options.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { describeKernel, labelOf } from '../../domain/jupyter/kernels.ts';
import { requireName } from '../../domain/logins/changes.ts';
import { roles, type Role } from '../../domain/logins/state.ts';
import { durationMs } from '../../domain/settings/units.ts';
import { formatTime } from '../../operations/backup/format.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Cluster } from '../../operations/target.ts';
import { describeError, printResult, table, type Output } from '../../util/output.ts';
import { unconfirmedError } from '../../domain/logins/unconfirmed.ts';

type UsersOptions = Options & { readonly role?: string; readonly expires?: string; readonly local?: boolean };

interface Outcome {
  readonly result: { readonly [field: string]: unknown; readonly unconfirmed?: readonly string[] };
  readonly text: string;
  /** What is left to do, although the change is stored. */
  readonly failure?: RegentError | undefined;
}

const usage = { next: 'Run `./regent users --help`.' };
/** Longer than the daemon waits for the gateways. */
const deadline = { timeoutMs: 30_000 };

/**
 * Runs an action of `regent users`. Exits with 1 if a gateway has not confirmed a change that takes access away, or if the jobs of a
 * removed or demoted user may still run.
 */
export async function users(options: UsersOptions, output: Output, args: readonly string[]): Promise<number> {
  const [action = 'list', name, role] = args;
  const run = prepare(action, name, role, options);
  const cluster = await findCluster(options, { allowsStandby: true });
  const { result, text, failure } = await run(cluster);
  printResult(output, { name: cluster.name, ...result }, text);
  const { unconfirmed = [] } = result;
  if (unconfirmed.length > 0) output.err(describeError(unconfirmedError(unconfirmed)));
  if (failure !== undefined) output.err(describeError(failure));
  return failure !== undefined || (unconfirmed.length > 0 && action !== 'add') ? 1 : 0;
}

/** Checks the arguments before any cluster is contacted. */
function prepare(action: string, given: string | undefined, third: string | undefined, options: UsersOptions) {
  const takesRole = action === 'add' || action === 'set-role';
  if ((given === undefined) !== (action === 'list')) throw new UsageError(`${action} ${given ? 'takes no' : 'needs a'} name`, usage);
  if (!takesRole && (third ?? options.role) !== undefined) throw new UsageError(`${action} takes no role`, usage);
  if (third !== undefined && options.role !== undefined) throw new UsageError('the role is given twice', usage);
  if (options.expires !== undefined && action !== 'add' && action !== 'reset') throw new UsageError(`${action} takes no --expires`, usage);
  if (options.local === true && action !== 'add') throw new UsageError(`${action} takes no --local`, usage);
  const name = given === undefined || action === 'forget-gateway' ? (given ?? '') : requireName(given);
  const role = takesRole ? readRole(third ?? options.role) : 'viewer';
  const lifetime = options.expires === undefined ? {} : { lifetimeMs: readLifetime(options.expires) };

  return async ({ api }: Cluster): Promise<Outcome> => {
    switch (action) {
      case 'add': {
        const result = await api.call(addUser, { name, role, ...lifetime, ...(options.local === true && { isLocal: true }) }, deadline);
        const rules = result.isLocal === false ? 'The rules of single sign-on still apply, unless you repeat this with --local. ' : '';
        const link = result.user.isInvited ? linkText(result.invitation) : `The user signs on here:\n\n${result.invitation.url}`;
        return { result, text: `Added ${name} (${role}). ${rules}${link}` };
      }
      case 'set-role': {
        const result = await api.call(setUserRole, { name, role }, deadline);
        const lines = [`${name} now has the role ${role}.`, ...pausedLines(result.pausedJobs)];
        return { result, text: lines.join('\n'), failure: unpausedError(result.jobsError) };
      }
      case 'reset': {
        const result = await api.call(resetUser, { name, ...lifetime }, deadline);
        const next = result.invitation === null ? 'Single sign-on still works.' : linkText(result.invitation);
        return { result, text: `Revoked the password, sessions and tokens of ${name}. ${next}` };
      }
      case 'remove': {
        const result = await api.call(removeUser, { name }, deadline);
        const kernels = result.kernels.map((kernel) => [
          `  ${describeKernel(labelOf(kernel))}`,
          kernel.container ?? '',
          kernel.busy ? 'busy' : 'idle',
        ]);
        const lines = [
          result.hadAccount ? `Removed ${name}.` : `${name} has no account, and is blocked from single sign-on.`,
          ...pausedLines(result.pausedJobs),
          kernels.length === 0 ? 'No kernel is running.' : `These kernels of all users keep running:\n${table(kernels)}`,
        ];
        return { result, text: lines.join('\n'), failure: unpausedError(result.jobsError) };
      }
      case 'forget-gateway':
        return { result: await api.call(forgetGateway, { gateway: name }), text: `Forgot the gateway ${name}.` };
      default: {
        const result = await api.call(listUsers, undefined);
        const rows = [...result.users.map(rowOf), ...result.removed.map((each) => [each, 'removed'])];
        const none = 'No users. Add one with `./regent users add NAME --role editor`.';
        return { result, text: rows.length === 0 ? none : table([['NAME', 'ROLE', 'LOGIN', 'TOKENS'], ...rows]) };
      }
    }
  };
}

const pausedLines = (jobs: readonly string[] = []): readonly string[] => jobs.map((job) => `Paused the job "${job}".`);

function unpausedError(why: string | null = null): RegentError | undefined {
  if (why === null) return undefined;
  return new RegentError('REGENT_NOT_DONE', `cannot pause the user's jobs: ${why}`, { next: 'Repeat this command when that is resolved.' });
}

function readRole(text: string | undefined): Role {
  const role = roles.find((each) => each === text?.toLowerCase());
  if (role !== undefined) return role;
  throw new UsageError(text === undefined ? 'the role is missing' : `"${text}" is not a role`, {
    next: 'Give --role editor or --role viewer.',
  });
}

function readLifetime(text: string): number {
  const ms = durationMs(text);
  if (ms !== null && ms >= 1_000 && ms <= 30 * 86_400_000) return ms;
  throw new UsageError(`--expires: "${text}" is not allowed`, { next: 'Give a duration from 1s to 30d.' });
}

const linkText = ({ url, expiresAtMs }: { readonly url: string; readonly expiresAtMs: number }): string =>
  `This link sets the password. It works once, until ${formatTime(expiresAtMs)}:\n\n${url}`;

function rowOf({ name, role, hasPassword, hasSso, isUnverified, isInvited, tokens }: User): readonly string[] {
  const labels = { password: hasPassword, sso: hasSso, unverified: isUnverified, invited: isInvited };
  const methods = Object.entries(labels).flatMap(([word, has]) => (has ? word : []));
  return [name, role ?? 'none', methods.join(', ') || 'link expired', String(tokens.length)];
}
