/** The secrets that notebooks get as environment variables. No error quotes a value, or an invalid name, which may contain one. */
import { UsageError } from '../errors.ts';

export interface UserSecret {
  readonly name: string;
  readonly value: string;
  readonly updatedMs: number;
}

/** Every process of a user carries all secrets, and a new container waits for them. */
export const secretLimits = { count: 200, valueBytes: 32 * 1024, totalBytes: 128 * 1024 } as const;

/** A shorter value would match ordinary text too often. container/secrets.py has the same limit. */
export const minMaskedLength = 6;
export const isMasked = (value: string): boolean => Array.from(value).length >= minMaskedLength;

/** Patterns of the names that cannot hold a secret, by what uses them. */
const reservedNames: Readonly<Record<string, string>> = {
  Regent: 'REGENT_.* ETCDCTL_.* HF_HOME TORCH_HOME DASK_DISTRIBUTED__DASHBOARD__LINK TENSORBOARD_PROXY_URL .*_NUM_THREADS',
  'the egress setting': '(HTTPS?|NO|ALL)_PROXY (https?|no|all)_proxy RES_OPTIONS LOCALDOMAIN HOSTALIASES',
  'the system':
    'PATH HOME USER LOGNAME SHELL HOSTNAME LANG LANGUAGE LC_.* TZ TZDIR TMP TEMP TMPDIR XDG_.* LD_.* MALLOC_.* GLIBC_TUNABLES ' +
    'GCONV_PATH LOCPATH NLSPATH OPENSSL_(CONF|MODULES) SSL_CERT_(FILE|DIR) SSH_(AUTH_SOCK|CLIENT|CONNECTION|ORIGINAL_COMMAND|TTY)',
  'the shell':
    '_ BASH(_.*|OPTS|PID)? ENV IFS PS[0-4] PROMPT_COMMAND (OLD)?PWD CDPATH SHELLOPTS SHLVL E?UID PPID GROUPS S?RANDOM SECONDS LINENO ' +
    'EPOCH(SECONDS|REALTIME) OPT(ARG|ERR|IND) HIST(CMD|FILE) FUNCNAME PIPESTATUS DIRSTACK POSIXLY_CORRECT TMOUT TERM(INFO)? COLUMNS LINES',
  Python: 'PYTHON.* VIRTUAL_ENV PIP_(RETRIES|DISABLE_PIP_VERSION_CHECK|PREFIX|TARGET|USER)',
  Jupyter: 'JUPYTER_.* JPY_.* IPYTHON.* PYDEVD_.* MPLBACKEND (GIT_)?PAGER CLICOLOR(_FORCE)? FORCE_COLOR',
};

const bytesOf = (text: string): number => new TextEncoder().encode(text).length;

/**
 * Validates a secret's name.
 * @throws {UsageError} unless the name is that of an environment variable which nothing in a container depends on
 */
export function requireSecretName(name: string): void {
  if (!/^[A-Za-z_]\w{0,127}$/.test(name))
    throw new UsageError("a secret's name has up to 128 letters, digits and underscores, and does not start with a digit", {
      next: 'Give only a name, such as DB_PASSWORD. The value comes from a prompt, standard input or --from-file.',
    });
  for (const [user, patterns] of Object.entries(reservedNames))
    if (new RegExp(`^(${patterns.replaceAll(' ', '|')})$`).test(name))
      throw new UsageError(`"${name}" cannot be a secret, because that variable is reserved for ${user}`, {
        next: 'Choose another name, such as DB_PASSWORD.',
      });
}

export const oversizedSecretError = (): UsageError => new UsageError(`the value exceeds ${secretLimits.valueBytes / 1024} KiB`);
export const binarySecretError = (): UsageError =>
  new UsageError('the value must be UTF-8 text without NUL characters', { next: 'Encode binary data with base64.' });

/** Adds or replaces a secret, and sorts by name. @throws {UsageError} if it is invalid or does not fit */
export function withSecret(secrets: readonly UserSecret[], secret: UserSecret): readonly UserSecret[] {
  requireSecretName(secret.name);
  if (secret.value === '')
    throw new UsageError('the value is empty', { next: `To delete a secret, run \`./regent secrets remove ${secret.name}\`.` });
  if (secret.value.includes('\0') || !secret.value.isWellFormed()) throw binarySecretError();
  if (bytesOf(secret.value) > secretLimits.valueBytes) throw oversizedSecretError();
  const all = [...secrets.filter(({ name }) => name !== secret.name), secret];
  if (all.length > secretLimits.count || bytesOf(environmentFileOf(all)) > secretLimits.totalBytes)
    throw new UsageError(`a cluster holds at most ${secretLimits.count} secrets, with ${secretLimits.totalBytes / 1024} KiB in all`, {
      next: 'Remove one that is no longer used.',
    });
  return all.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Removes a secret. @throws {UsageError} if there is none of that name */
export function withoutSecret(secrets: readonly UserSecret[], name: string): readonly UserSecret[] {
  const rest = secrets.filter((secret) => secret.name !== name);
  if (rest.length === secrets.length) throw new UsageError('there is no secret of that name', { next: 'Run `./regent secrets list`.' });
  return rest;
}

/** Encodes the secrets like /proc/PID/environ, which both Python and Bash read without interpreting a value. */
export const environmentFileOf = (secrets: readonly UserSecret[]): string =>
  secrets.map(({ name, value }) => `${name}=${value}\0`).join('');
