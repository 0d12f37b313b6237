import { rotateKeys, rotateTokens } from '../../api/routes/keys.ts';
import { RegentError } from '../../domain/errors.ts';
import { findCluster } from '../../targets/find-target.ts';
import type { Cluster } from '../../targets/target.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { printResult, type Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';

type RotateOptions = Options & { readonly token?: boolean };

/** Longer than the daemon waits for Jupyter. */
const tokenTimeoutMs = 90_000;

export async function rotate(options: RotateOptions, output: Output): Promise<number> {
  const cluster = await findCluster(options);
  const [run, next] =
    options.token === true
      ? [replaceTokens, 'The old token may still be valid. Run `./regent rotate --token` again.']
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
