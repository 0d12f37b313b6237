/** A git server: the node image's sshd and git, on an overlay that disappears with the server. It has the account `git`. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../src/util/process.ts';
import type { NodeRoot } from '../contract/ports/real-node.ts';
import { until } from './deadline.ts';

const script = `set -e
mount -t tmpfs git "$2"
cd "$2"
mkdir upper work root
mount -t overlay git -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" root
mount -t proc proc root/proc
mount --rbind /dev root/dev
exec env -i PATH=/usr/sbin:/usr/bin LISTEN="$3" chroot root sh -ec '
useradd --create-home --password "*" git
chpst -u git:git env HOME=/home/git sh -ec "cd; mkdir .ssh; git init -q --bare --initial-branch=main project.git"
ssh-keygen -q -t ed25519 -N "" -f /etc/ssh/git_host_key
mkdir -p /run/sshd
exec /usr/sbin/sshd -D -f /dev/null -h /etc/ssh/git_host_key -o ListenAddress=$LISTEN -o Port=22 -o Port=2222 -o PerSourcePenalties=no \\
  -o PidFile=/run/git.pid -o AcceptEnv=GIT_PROTOCOL -o PasswordAuthentication=no -o KbdInteractiveAuthentication=no -o "Subsystem=sftp internal-sftp"'`;

/** Listens on ports 22 and 2222, and has the empty repository `git@ADDRESS:project.git`. */
export class GitServer implements Disposable {
  readonly address: string;
  readonly #child: ChildProcess;

  private constructor(root: NodeRoot, address: string, hasOwnNetwork: boolean) {
    this.address = address;
    const namespaces = ['--mount', '--pid', '--fork', '--kill-child', ...(hasOwnNetwork ? ['--net'] : [])];
    const settings = [root.image, mkdtempSync(join(root.folder, 'git-')), hasOwnNetwork ? '0.0.0.0' : address];
    this.#child = spawn('unshare', [...namespaces, 'sh', '-c', script, 'git', ...settings], { stdio: ['ignore', 'ignore', 'inherit'] });
    process.once('exit', () => this[Symbol.dispose]());
  }

  /** For a test that runs in a network namespace of its own, in which `address` is local. */
  static start(root: NodeRoot, address: string): Promise<GitServer> {
    return new GitServer(root, address, false).#ready();
  }

  /** For a real cluster: the server gets a network namespace, which a veth pair links to this one. Put its `address` in `egress`. */
  static async startLinked(root: NodeRoot): Promise<GitServer> {
    const subnet = `198.19.${process.pid % 256}`;
    const server = await new GitServer(root, `${subnet}.6`, true).#ready();
    const [link, pid] = [`git${process.pid}`, String(server.#child.pid)];
    const outside = `link add ${link} type veth peer name eth0 netns ${pid}\naddr add ${subnet}.5/30 dev ${link}\nlink set ${link} up\n`;
    await command('ip', ['-batch', '-'], { input: outside });
    await command('nsenter', ['-n', '-t', pid, 'ip', '-batch', '-'], {
      input: `addr add ${server.address}/30 dev eth0\nlink set eth0 up\n`,
    });
    return server;
  }

  /** The type and the base64 text of the host key. */
  get hostKey(): string {
    return this.run('cut -d" " -f1,2 /etc/ssh/git_host_key.pub');
  }

  /** Admits this public key, and no other. */
  authorize(publicKey: string): void {
    this.run('cat > .ssh/authorized_keys', publicKey);
  }

  /** Runs a shell command as `git` in its home folder, and returns the output. */
  run(shellCommand: string, input = ''): string {
    const enter = ['--target', this.#firstPid, '--mount', '--pid', '--root', '--wd'];
    const asGit = ['chpst', '-u', 'git:git', 'env', '--chdir=/home/git', 'HOME=/home/git'];
    return execFileSync('nsenter', [...enter, ...asGit, 'sh', '-c', shellCommand], { input, encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }

  async #ready(): Promise<this> {
    await until(
      'the git server listens',
      () => this.#firstPid !== '' && existsSync(`/proc/${this.#firstPid}/root/run/git.pid`),
      20_000,
      50,
    );
    return this;
  }

  get #firstPid(): string {
    const { pid = 0 } = this.#child;
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
  }
}
