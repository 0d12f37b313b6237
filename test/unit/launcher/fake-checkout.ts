/**
 * A temporary checkout with the real launcher. Node, npm, Python and apt are stub scripts that record their calls.
 * PATH contains only the stubs and basic utilities, so tests need no network and do not modify the host.
 */
import { spawn } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { missingPrivilege } from '../../../src/host/needs/privileges.ts';
import { installationRoot } from '../../../src/util/installation.ts';

/** Options for a test that must get past the check of privileges. */
export const needsPrivileges = { skip: missingPrivilege() !== null && 'needs the privileges of a local cluster' };

/** Utilities that the launcher can assume on any Debian system. */
const basics = [
  'awk',
  'base64',
  'bash',
  'cat',
  'chmod',
  'cmp',
  'cp',
  'df',
  'dirname',
  'env',
  'find',
  'flock',
  'grep',
  'head',
  'id',
  'ln',
  'mkdir',
  'mv',
  'nice',
  'readlink',
  'realpath',
  'rm',
  'sh',
  'sha256sum',
  'sort',
  'stat',
  'sync',
  'tail',
  'tar',
  'gzip',
  'tr',
  'true',
];

export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly environment?: Readonly<Record<string, string>>;
  readonly via?: string;
  readonly as?: number;
  readonly from?: string;
  /** Capabilities to drop, such as `-sys_admin`. */
  readonly without?: string;
  /** Folders of the test by the path that they replace, in a mount namespace. */
  readonly mounts?: Readonly<Record<string, string>>;
}

export class FakeCheckout implements Disposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'regent-launcher-'));
  readonly cache: string = join(this.folder, 'cache');
  /** The only directory in PATH. */
  readonly bin: string = join(this.folder, 'bin');
  readonly root: string = join(this.folder, 'checkout');

  constructor() {
    for (const folder of [
      this.bin,
      join(this.root, 'src/bin'),
      join(this.root, 'tools/node'),
      join(this.root, 'image'),
      join(this.root, 'packages/inspector/src'),
      join(this.root, 'test'),
    ]) {
      mkdirSync(folder, { recursive: true });
    }
    chmodSync(this.folder, 0o755);
    for (const program of basics) symlinkSync(found(program), join(this.bin, program));
    this.program('sleep', '');
    this.program('uname', 'echo x86_64');
    this.program('python3', `mkdir -p "$4/bin"; cp ${this.folder}/python "$4/bin/python3"`);
    writeFileSync(join(this.folder, 'python'), '#!/bin/bash\n[[ $2 != */install.py ]] || exec conda "$3/node/bin"\n', { mode: 0o755 });
    for (const file of ['install.py', 'linux-64.txt']) writeFileSync(join(this.root, 'tools/node', file), file);
    this.copy('regent', 'src/host/needs');
    writeFileSync(join(this.root, 'package-lock.json'), '{"lockfileVersion":3}');
    writeFileSync(join(this.root, 'src/bin/regent.ts'), '');
    this.program('npm', 'true');
    this.offerNode('shift; echo "node: $*"; exit "${STATUS:-0}"');
  }

  /** Makes conda-forge deliver a Node stub that runs `script`. */
  offerNode(script: string): void {
    writeFileSync(join(this.folder, 'node'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    this.program('conda', `mkdir -p "$1"; cp ${this.folder}/node "$1"`);
  }

  /** Adds a stub to PATH that records each call for `calls()` and then runs `script`. */
  program(name: string, script: string): void {
    const path = join(this.bin, name);
    rmSync(path, { force: true });
    writeFileSync(path, `#!/bin/bash\necho "${name} $*" >> "${join(this.folder, 'calls')}"\n${script}\n`);
    chmodSync(path, 0o755);
  }

  /** Copies files and folders from the real checkout. */
  copy(...paths: readonly string[]): void {
    for (const path of paths) cpSync(join(installationRoot, path), join(this.root, path), { recursive: true, verbatimSymlinks: true });
  }

  remove(program: string): void {
    rmSync(join(this.bin, program), { force: true });
  }

  /** Recorded stub calls, excluding `npm config`, `sleep` and `uname`. */
  calls(): string[] {
    const path = join(this.folder, 'calls');
    if (!existsSync(path)) return [];
    return readFileSync(path, 'utf8')
      .trim()
      .split('\n')
      .filter((line) => !/^npm config|^sleep|^uname/.test(line));
  }

  run(args: string[], options: RunOptions = {}): Promise<Ended> {
    const { via = join(this.root, 'regent'), without, mounts } = options;
    const binds = Object.entries(mounts ?? {}).map(([target, source]) => `${found('mount')} --bind '${source}' ${target};`);
    const [program = via, ...rest] = [
      ...(mounts === undefined ? [] : [found('unshare'), '--mount', 'sh', '-ec', `${binds.join(' ')} exec "$@"`, 'sh']),
      ...(without === undefined ? [] : [found('setpriv'), `--bounding-set=${without}`, `--inh-caps=${without}`]),
      via,
      ...args,
    ];
    return new Promise((resolve, reject) => {
      const child = spawn(program, rest, {
        cwd: options.from ?? '/',
        env: { PATH: this.bin, REGENT_CACHE: this.cache, CI: 'true', ...options.environment },
        // Its own process group, which a stub can signal as Ctrl-C does.
        detached: true,
        stdio: ['ignore', 'pipe', 'pipe'],
        ...(options.as !== undefined && { uid: options.as, gid: options.as }),
      });
      let stdout = '';
      let stderr = '';
      child.stdout.on('data', (chunk: Buffer) => {
        stdout += chunk.toString();
      });
      child.stderr.on('data', (chunk: Buffer) => {
        stderr += chunk.toString();
      });
      child.once('error', reject);
      child.once('close', (code) => resolve({ code, stdout, stderr }));
    });
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

function found(program: string): string {
  for (const folder of (process.env['PATH'] ?? '').split(delimiter)) {
    const path = join(folder, program);
    if (existsSync(path) && dirname(path) !== '') return path;
  }
  throw new Error(`${program} is not on this machine`);
}
