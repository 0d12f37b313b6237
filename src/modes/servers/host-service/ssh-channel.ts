/** Connects a workstation to the host service, by starting it over SSH. This also works while the mesh is down. */
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { nodeEnvironment, type Program } from '../../../host/program.ts';
import { pathsOf } from '../../../host/versions/paths-0.8.0.ts';
import { exitOf } from '../../../util/process.ts';
import { hostPaths } from '../paths.ts';
import type { SshHost } from '../ssh.ts';

/** Serves one request, with the copy that the host runs. */
export function hostServiceProgram(name: string): Program {
  const { runtime } = hostPaths(name);
  const entries = pathsOf('src/bin/host-service.ts').map((path) => join(runtime.sourceDir, path));
  const script = 'node=$1 name=$2; shift 2; [ -e "$1" ] || shift; exec "$node" "$1" "$name" stdio';
  return { env: nodeEnvironment(runtime), command: ['sh', '-c', script, 'sh', runtime.nodeProgram, name, ...entries] };
}

/** Runs a program as root. The stream fails with an error that names the host and the fix; destroying it closes the program's input. */
export function sshStream(ssh: SshHost, { command, env = {} }: Program): Duplex {
  const child = ssh.spawn([...Object.entries(env).map((entry) => entry.join('=')), ...command]);
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => void child.stdout.resume(),
    // The exit status explains a failed write.
    write: (chunk: Buffer, _, done) => void child.stdin.write(chunk, () => done()),
    final(done) {
      child.stdin.end();
      done();
    },
    destroy(error, done) {
      child.stdin.destroy();
      child.stdout.destroy();
      child.kill();
      done(error);
    },
  });
  child.stdout.on('data', (chunk: Buffer) => stream.push(chunk) || child.stdout.pause());
  void exitOf(child).then((exit) => (exit.exitCode === 0 ? stream.push(null) : stream.destroy(ssh.explain(exit))));
  return stream;
}
