/**
 * Runs the node image without a container engine, with its own overlay root, PID namespace and hosts file, as an agent would. Its sshd,
 * etcd and Jupyter are the real ones. It shares the test's network.
 */
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { removeLargeFolder } from '../../../src/modes/local/host/mounts.ts';
import { nodeImage } from '../../../src/host/image/image.ts';
import { skipUnless } from '../../support/prerequisites.ts';

/** The reason to skip tests that need a real container, or false. */
export const noNode: string | false =
  process.getuid?.() !== 0 ? 'containers need root' : skipUnless(nodeImage().exists, 'the node image is missing');

/** Arguments: the image archive, the folder, the layers. The folder appears only when it is complete. */
const unpackScript = `archive=$1 folder=$2; shift 2
[ ! -d "$folder" ] || exit 0
mkdir -p "$folder.part"
for layer; do tar -xOf "$archive" "$layer" | tar -x --numeric-owner -C "$folder.part"; done
mv "$folder.part" "$folder"`;

/** Starts containers of the node image. */
export class NodeRoot {
  /** A temporary folder, which `remove` deletes. */
  readonly folder = mkdtempSync(join(tmpdir(), 'regent-node-'));
  /** The image's files. Do not change them: under `regent test`, all test files share one copy. */
  readonly image: string;

  /** @param archive another image than the default one */
  constructor(archive?: string) {
    const path = archive ?? nodeImage().path;
    this.image = join(process.env['REGENT_CONTRACT_SCRATCH'] ?? this.folder, archive === undefined ? 'image' : basename(archive, '.tar'));
    const manifest = execFileSync('tar', ['-xOf', path, 'manifest.json'], { encoding: 'utf8' });
    const [{ Layers }] = JSON.parse(manifest) as [{ readonly Layers: readonly string[] }];
    execFileSync('flock', [`${this.image}.lock`, 'bash', '-eo', 'pipefail', '-c', unpackScript, 'unpack', path, this.image, ...Layers]);
  }

  /**
   * @param share the folder to mount as the share. Default: a temporary one that is deleted with the node
   * @param addresses separated by spaces; restricts sshd to them, so that several nodes can share the network
   */
  start(authorizedKey: string, hostname = 'node', share = '', addresses = ''): RealNode {
    return new RealNode(this.image, mkdtempSync(join(this.folder, 'node-')), [authorizedKey, hostname, share, addresses]);
  }

  /** PID 1 is a shell that outlives tini, and writes its exit status to /run/status. */
  startUnderExecutor(): RealNode {
    const executor = ['sh', '-c', 'TINI_SUBREAPER=1 "$@"; echo $? >/run/status; sleep infinity', 'executor'];
    return new RealNode(this.image, mkdtempSync(join(this.folder, 'node-')), ['', 'node', '', '', ...executor]);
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
# As the daemon does once it has seen the share's marker.
chroot root /usr/lib/regent/users-folder 755 /shared/notebooks /shared/.jupyter 2>/dev/null || true
[ -z "$6" ] || printf 'ListenAddress %s\\n' $6 > root/etc/ssh/sshd_config.d/0-address.conf
hostname "$4"
echo '127.0.0.1 localhost' > hosts
touch root/etc/hosts
mount --bind hosts root/etc/hosts
key=$3
shift 6
exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 "REGENT_AUTHORIZED_KEY=$key" \\
  chroot root "$@" /usr/bin/tini -- /usr/lib/regent/confine /usr/lib/regent/init`;

export class RealNode {
  readonly #child: ChildProcess;

  constructor(root: string, folder: string, settings: readonly string[]) {
    this.#child = spawn(
      'unshare',
      ['--mount', '--pid', '--uts', '--fork', '--kill-child', 'sh', '-c', script, 'node', root, folder, ...settings],
      {
        stdio: 'ignore',
      },
    );
    process.once('exit', () => this.#child.kill('SIGKILL'));
  }

  /** Runs a shell command in the container as root, and returns its output. */
  inside(command: string): string {
    return execFileSync('nsenter', this.#entering(command), { encoding: 'utf8' });
  }

  /** As `inside`, for a slow command. While the event loop is blocked, sshd drops the test's idle connections. */
  async run(command: string): Promise<string> {
    const running = promisify(execFile)('nsenter', this.#entering(command));
    running.child.stdin?.end();
    return (await running).stdout;
  }

  #entering(command: string): string[] {
    const { pid } = this.#child;
    const first = readFileSync(`/proc/${pid ?? 0}/task/${pid ?? 0}/children`, 'utf8').trim();
    return ['--target', first, '--mount', '--pid', '--uts', '--root', '--wd', 'sh', '-c', command];
  }

  /** Kills all of the container's processes. */
  async end(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const gone = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGKILL');
    await gone;
  }
}
