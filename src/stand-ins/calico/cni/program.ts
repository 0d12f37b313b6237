/** Shared by `calico` and `calico-ipam`: reads the call, prints the result or a CNI error, and exits within a deadline. */
import { readSync, writeSync } from 'node:fs';
import { CniFailure, failureCode, maxConfigBytes, readCall, type CniCall } from '../../../protocols/cni/call.ts';
import { supportedVersions } from '../../../protocols/cni/result.ts';

/** Longer than the datastore's own deadlines, shorter than any caller's (Mesos waits 15 s). The real plugin never gives up. */
const deadlineMs = 10_000;

function readStdin(): string {
  const chunks: Buffer[] = [];
  let length = 0;
  for (;;) {
    const chunk = Buffer.allocUnsafe(65_536);
    const count = readSync(0, chunk);
    if (count === 0) return Buffer.concat(chunks).toString('utf8');
    chunks.push(chunk.subarray(0, count));
    length += count;
    if (length > maxConfigBytes)
      throw new CniFailure(failureCode.decoding, `error unmarshall network config: it has more than ${maxConfigBytes} bytes`);
  }
}

/** Writes synchronously, whatever kind of file stdout is, so that the exit cannot truncate the output. */
function printAndExit(text: string, status: number): never {
  try {
    for (let rest = Buffer.from(text); rest.length > 0; rest = rest.subarray(writeSync(1, rest)));
  } catch {
    // The reader has closed stdout. The exit status still reports the outcome.
  }
  process.exit(status);
}

function fail(error: unknown): never {
  const { code, details } = error instanceof CniFailure ? error : { code: failureCode.other, details: undefined };
  const msg = error instanceof Error ? error.message : String(error);
  return printAndExit(`${JSON.stringify({ code, msg, ...(details === undefined ? {} : { details }) }, null, 4)}\n`, 1);
}

/** Handles one CNI call and exits the process. */
export function runProgram(handle: (call: CniCall) => Promise<string>): void {
  process.on('uncaughtException', fail);
  try {
    if (process.env['CNI_COMMAND'] === 'VERSION') printAndExit(`${JSON.stringify({ cniVersion: '1.1.0', supportedVersions })}\n`, 0);
    const call = readCall(process.env, readStdin());
    setTimeout(() => fail(new CniFailure(failureCode.other, `${call.command} timed out after ${deadlineMs} ms`)), deadlineMs);
    handle(call).then((text) => printAndExit(text, 0), fail);
  } catch (error) {
    fail(error);
  }
}
