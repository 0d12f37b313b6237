/** The deployer's process. It lives as long as the workstation's SSH session. */
import { flushCompileCache } from 'node:module';
import { bypassProxy } from '../util/program-environment.ts';
import { parts } from '../modes/servers/parts.ts';
import type { HostPaths } from '../modes/servers/paths.ts';
import { serveCalls, writeMessage } from '../modes/servers/protocol.ts';
import { runProgram } from '../modes/servers/run-program.ts';
import { Deployer } from '../modes/servers/host/deployer.ts';

process.umask(0o022);
bypassProxy();
// Flush now: a write at exit could recreate the installation after `undeploy` has deleted it.
flushCompileCache();
const onProgress = (progress: string): void => void writeMessage(process.stdout, { progress });
await serveCalls(
  new Deployer(JSON.parse(process.argv[2] ?? '') as HostPaths, parts, runProgram, onProgress),
  process.stdin,
  process.stdout,
);
// The workstation has disconnected and lost its lock, so unfinished work must not continue.
process.exit();
