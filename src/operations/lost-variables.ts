/**
 * Reports the variables that a planned move could not keep.
 *
 * Each entry of `lostVariables` has a `kernel`, a `name` and a `reason`. The name is `*` if a kernel could not list its variables, for
 * example because it is not a Python kernel.
 */
import { describeKernel, type LostVariable } from '../domain/jupyter/kernels.ts';
import { warn, type Output } from '../util/output.ts';

/** Runs a command that removes containers. Its JSON gets the field `lostVariables`, and its last lines name them, even if it fails. */
export async function reportingLostVariables(output: Output, run: (output: Output) => Promise<number>): Promise<number> {
  // A rollout can move a kernel twice, and each move reports what the kernel lacks.
  const lost = new Map<string, LostVariable>();
  const extended = (json: string): string => `${JSON.stringify({ ...(JSON.parse(json) as object), lostVariables: [...lost.values()] })}\n`;
  try {
    return await run({
      ...output,
      out: (text) => output.out(output.json ? extended(text) : text),
      noteLost(variable) {
        const key = `${variable.kernel}\n${variable.name}`;
        if (!lost.has(key)) lost.set(key, variable);
      },
    });
  } finally {
    for (const [kernel, variables] of Map.groupBy(lost.values(), (each) => each.kernel)) warn(output, describeLost(kernel, variables));
  }
}

function describeLost(kernel: string, variables: readonly LostVariable[]): string {
  const groups = [...Map.groupBy(variables, ({ reason }) => reason)].map(
    ([reason, group]) => `${group.map(({ name }) => (name === '*' ? 'all unsaved variables' : name)).join(', ')} (${reason})`,
  );
  return `not kept in ${describeKernel(kernel)}: ${groups.join('; ')}`;
}
