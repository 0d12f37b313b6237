import { rotateKeys, rotateLoginKey, rotateTokens } from '../../api/routes/keys.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Cluster } from '../../operations/target.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { printResult, type Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';

type RotateOptions = Options & { readonly token?: boolean; readonly loginKey?: boolean };

/** Longer than the daemon waits for Jupyter. */
const tokenTimeoutMs = 90_000;

export async function rotate(options: RotateOptions, output: Output): Promise<number> {
  if (options.token === true && options.loginKey === true)
    throw new UsageError('--token cannot be combined with --login-key', { next: 'Run the command once with each.' });
  const cluster = await findCluster(options);
  const [run, next] =
    options.token === true
      ? [replaceTokens, 'The old token may still be valid. Run `./regent rotate --token` again.']
      : options.loginKey === true
        ? [replaceLoginKey, 'The old key may still be valid. Run `./regent rotate --login-key` again.']
        : [replaceKeys, 'Run `./regent rotate` again to continue.'];
  exitOnInterrupt(output.err, next);
  await run(cluster, output).catch((error: unknown) => {
    throw error instanceof RegentError && error.code === 'REGENT_NO_DAEMON' ? new RegentError(error.code, error.message, { next }) : error;
  });
  return 0;
}

async function replaceKeys({ name, api }: Cluster, output: Output): Promise<void> {
  const startedMs = performance.now();
  const steps: string[] = [];
  await api.stream(rotateKeys, undefined, ({ sentence }) => {
    steps.push(sentence);
    if (!output.quiet) output.err(`  ✓ ${sentence}\n`);
  });
  const tookMs = Math.round(performance.now() - startedMs);
  printResult(output, { name, steps, tookMs }, 'Rotated the SSH keys. To replace the tokens too, run `./regent rotate --token`.');
}

async function replaceTokens({ name, api }: Cluster, output: Output): Promise<void> {
  const result = await api.call(rotateTokens, undefined, { timeoutMs: tokenTimeoutMs });
  if (output.json) return output.out(`${JSON.stringify({ name, ...result })}\n`);
  output.out(`Revoked the old tokens and logged everyone out. Kernels and terminals keep running.\n\nJupyter    ${result.jupyterUrl}\n`);
  if (result.inspectorUrl !== null) output.out(`Inspector  ${result.inspectorUrl}\n`);
}

async function replaceLoginKey({ name, api }: Cluster, output: Output): Promise<void> {
  const { unconfirmed } = await api.call(rotateLoginKey, undefined, { timeoutMs: tokenTimeoutMs });
  if (unconfirmed.length > 0)
    throw new RegentError(
      'REGENT_NOT_DONE',
      `the new login key is stored, but these gateways do not use it yet: ${unconfirmed.join(', ')}`,
      {
        next: "Each needs the infra etcd and its host's daemon, and may accept the old key until then. Run `./regent status`.",
      },
    );
  printResult(output, { name }, 'Replaced the login key. All sessions, personal tokens and invitation links have ended; passwords stay.');
}
