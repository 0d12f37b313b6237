/**
 * Runs the node image without a container engine, with its own overlay root, PID namespace and hosts file, as an agent would. Its sshd,
 * etcd and Jupyter are the real ones. It shares the test's network.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { removeLargeFolder } from '../../../src/targets/local/mounts.ts';
import { nodeImage } from '../../../src/provision/image/image.ts';
import { skipUnless } from '../../prerequisites.ts';

/** The reason to skip tests that need a real container, or false. */
export const noNode: string | false =
  process.getuid?.() !== 0 ? 'it takes root to make a container' : skipUnless(nodeImage().exists, 'the node image is missing');

/** The image's files, unpacked once for all nodes of a test. */
export class NodeRoot {
  readonly folder = mkdtempSync(join(tmpdir(), 'regent-node-'));

  constructor() {
    const tar = (...args: readonly string[]): void => void execFileSync('tar', args, { stdio: 'ignore' });
    tar('-xf', nodeImage().path, '-C', this.folder);
    const [manifest] = JSON.parse(readFileSync(join(this.folder, 'manifest.json'), 'utf8')) as [{ readonly Layers: readonly string[] }];
    execFileSync('mkdir', [join(this.folder, 'root')]);
    for (const layer of manifest.Layers) {
      tar('-xf', join(this.folder, layer), '--numeric-owner', '-C', join(this.folder, 'root'));
      rmSync(join(this.folder, layer));
    }
  }

  /**
   * @param share the folder to mount as the share. Default: a temporary one that is deleted with the node
   * @param address restricts sshd to it, so that several nodes can share the network
   */
  start(authorizedKey: string, hostname = 'node', share = '', address = ''): RealNode {
    return new RealNode(join(this.folder, 'root'), mkdtempSync(join(this.folder, 'node-')), [authorizedKey, hostname, share, address]);
  }

  remove(): Promise<void> {
    return removeLargeFolder(this.folder);
  }
}

const script = `set -e
base=$2
mount -t tmpfs node "$base"
cd "$base"
mkdir upper work root
mount -t overlay node -o "lowerdir=$1,upperdir=$base/upper,workdir=$base/work" root
mount -t proc proc root/proc
mount --rbind /dev root/dev
mount -t tmpfs run root/run
mkdir -p root/mnt/regent/share
[ -z "$5" ] || mount --bind "$5" root/mnt/regent/share
[ -z "$6" ] || echo "ListenAddress $6" > root/etc/ssh/sshd_config.d/0-address.conf
hostname "$4"
echo '127.0.0.1 localhost' > hosts
touch root/etc/hosts
mount --bind hosts root/etc/hosts
exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 "REGENT_AUTHORIZED_KEY=$3" \\
  chroot root /usr/bin/tini -- /usr/lib/regent/confine /usr/lib/regent/init`;

export class RealNode {
  readonly #child: ChildProcess;

  constructor(root: string, own: string, settings: readonly string[]) {
    this.#child = spawn(
      'unshare',
      ['--mount', '--pid', '--uts', '--fork', '--kill-child', 'sh', '-c', script, 'node', root, own, ...settings],
      {
        stdio: 'ignore',
      },
    );
    process.once('exit', () => this.#child.kill('SIGKILL'));
  }

  /** Runs a shell command in the container as root, and returns its output. */
  inside(command: string): string {
    const { pid } = this.#child;
    const first = readFileSync(`/proc/${pid ?? 0}/task/${pid ?? 0}/children`, 'utf8').trim();
    return execFileSync('nsenter', ['--target', first, '--mount', '--pid', '--uts', '--root', '--wd', 'sh', '-c', command], {
      encoding: 'utf8',
    });
  }

  /** Kills all of the container's processes. */
  async end(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const gone = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGKILL');
    await gone;
  }
}
