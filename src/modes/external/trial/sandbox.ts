/** Reads a task's stderr from its agent (Mesos documentation, "/files/read"). */
import { queryAgent, type AgentAccess } from '../../../adapters/mesos-containerizer/agent.ts';

const tailBytes = 8_192;
const maxLines = 3;
const maxLineLength = 300;
const timeoutMs = 5_000;
/** Mesos' informational log lines, and its notes about the mounts that succeeded. */
const routine =
  /^(I\d{4,8} |Overwriting environment|WARNING: Logging before|Marked '\/' as rslave|Prepared mount|Changing root|Executing pre-exec)/;

/** The last lines that may explain a failure. Rejects if the agent is unreachable, or has no such sandbox. */
export async function readStderr(agent: string, access: AgentAccess, frameworkId: string, taskId: string): Promise<string> {
  const file = encodeURIComponent(`/frameworks/${frameworkId}/executors/${taskId}/runs/latest/stderr`);
  const read = (range: string): Promise<{ readonly offset: number; readonly data: string }> =>
    queryAgent(
      agent,
      access,
      { what: 'a sandbox', path: `/files/read?path=${file}&${range}`, read: (response) => response as { offset: number; data: string } },
      timeoutMs,
    );
  const { offset: size } = await read('offset=-1');
  const { data } = await read(`offset=${Math.max(0, size - tailBytes)}&length=${tailBytes}`);
  return data
    .split('\n')
    .slice(size > tailBytes ? 1 : 0)
    .filter((line) => line.trim() !== '' && !routine.test(line))
    .slice(-maxLines)
    .map((line) => (line.length > maxLineLength ? `${line.slice(0, maxLineLength / 2)}…${line.slice(-maxLineLength / 2)}` : line))
    .join('\n');
}
