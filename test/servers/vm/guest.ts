/** A virtual machine with Debian's own kernel and initramfs. It is offline, and QEMU has a network namespace of its own. */
import { spawn, type ChildProcess, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { tryCommand, type CommandResult } from '../../../src/util/process.ts';
import { until } from '../../support/deadline.ts';
import { diskNames } from './disks.ts';

const usesKvm = process.env['REGENT_TEST_KVM'] === '1';
/** The guest's clock runs this many times slower than real time, so that Regent's deadlines hold under emulation. */
export const slowdown = usesKvm ? 1 : Number(process.env['REGENT_TEST_SLOWDOWN'] ?? 20);
const snapshot = 'stage';
/** A test process that is killed takes its children with it. */
const untilParentDies = ['--pdeathsig', 'KILL'];

export interface GuestSize {
  /** Default: 4. */
  readonly memoryGib?: number;
  /** How many times more CPU time than a local cluster the guest needs. It multiplies `slowdown`. Default: 1. */
  readonly load?: number;
}

export class Guest {
  readonly #folder: string;
  readonly #system: string;
  readonly #memoryGib: number;
  readonly #slowdown: number;
  #qemu: ChildProcessByStdio<Writable, Readable, null> | null = null;
  #replies: AsyncIterator<string> | null = null;

  /** @param folder holds the disks; `system` holds the kernel and the SSH key */
  constructor(folder: string, system: string, { memoryGib = 4, load = 1 }: GuestSize) {
    this.#folder = folder;
    this.#system = system;
    this.#memoryGib = memoryGib;
    this.#slowdown = usesKvm ? 1 : slowdown * load;
  }

  /** QEMU's process id, which identifies the network namespace in which the guest's ports appear. */
  get pid(): number {
    if (this.#qemu?.pid === undefined || this.#qemu.exitCode !== null)
      throw new Error(`QEMU is not running; see ${join(this.#folder, 'console.log')}`);
    return this.#qemu.pid;
  }

  /** Boots from the disks, and resolves when SSH answers. */
  boot(): Promise<void> {
    return this.#start([]);
  }

  /** Continues from the last `save`. */
  resume(): Promise<void> {
    return this.#start(['-loadvm', snapshot]);
  }

  /** Saves memory and disks. The guest's clock stops meanwhile. */
  async save(): Promise<void> {
    const error = await this.#ask('human-monitor-command', { 'command-line': `savevm ${snapshot}` });
    if (error !== '') throw new Error(`cannot save the guest: ${JSON.stringify(error)}`);
  }

  /** Kills QEMU. Whatever the guest has not written to its disks is lost. */
  async cutPower(): Promise<void> {
    const qemu = this.#qemu;
    this.#qemu = null;
    if (qemu?.kill('SIGKILL') === true) await once(qemu, 'exit');
  }

  /** Runs a Bash script as root, in a login session of its own. The timeout is in the guest's time. */
  run(script: string, timeoutMs = 300_000): Promise<CommandResult> {
    return tryCommand('setpriv', [...this.#ssh(), 'bash -euo pipefail -c "$(cat)"'], {
      input: script,
      timeoutMs: timeoutMs * this.#slowdown,
    });
  }

  /** Like `run`, but resolves to the output, and rejects if any command fails. */
  async sh(script: string, timeoutMs?: number): Promise<string> {
    const { exitCode, stdout, stderr } = await this.run(script, timeoutMs);
    if (exitCode !== 0) throw new Error(`exit code ${exitCode} from: ${script}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Forwards a loopback port of QEMU's namespace to the same port in the guest, until the returned process is killed. */
  async forward(port: string): Promise<ChildProcess> {
    const tunnel = spawn('setpriv', [...this.#ssh('-L', `${port}:127.0.0.1:${port}`), 'echo && exec cat'], {
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    await once(tunnel.stdout, 'readable');
    return tunnel;
  }

  async #start(options: readonly string[]): Promise<void> {
    const inOwnNetwork = ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
    const args = [...untilParentDies, ...inOwnNetwork, 'qemu-system-x86_64', ...this.#machine(), ...options];
    this.#qemu = spawn('setpriv', args, { cwd: this.#folder, stdio: ['pipe', 'pipe', 'inherit'] });
    this.#qemu.stdin.on('error', () => undefined);
    this.#replies = createInterface(this.#qemu.stdout)[Symbol.asyncIterator]();
    await this.#ask('qmp_capabilities', {});
    const answers = async (): Promise<boolean> => (await this.run('true', 30_000)).exitCode === 0;
    await until(`SSH answers; see ${join(this.#folder, 'console.log')}`, answers, 120_000 * this.#slowdown, 1_000);
  }

  #machine(): readonly string[] {
    // The guest reads the host's time stamp counter. Overstating its rate slows the guest's clock.
    const mhz = Number(/^cpu MHz\s*: (\S+)/m.exec(readFileSync('/proc/cpuinfo', 'utf8'))?.[1]);
    const clock = usesKvm ? '' : `tsc=reliable tsc_early_khz=${Math.round(mhz * 1000 * this.#slowdown)} mitigations=off`;
    // QEMU 7.2 can leave garbage in EFLAGS after CMPXCHG16B, which crashes the guest's kernel. Memory is locked to avoid stalls.
    const cpu = usesKvm ? '-accel kvm -cpu host -smp 2' : '-accel tcg,tb-size=1024 -cpu Nehalem,-cx16 -smp 1 -overcommit mem-lock=on';
    return [
      `${cpu} -m ${this.#memoryGib}G`.split(' '),
      '-machine q35 -nodefaults -no-reboot -display none -serial file:console.log -qmp stdio -device virtio-rng-pci'.split(' '),
      diskNames.flatMap((name) => ['-drive', `file=${name}.qcow2,if=virtio,cache=unsafe`]),
      ['-nic', 'user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:22-:22'],
      ['-kernel', join(this.#system, 'vmlinuz'), '-initrd', join(this.#system, 'initrd.img')],
      ['-append', `root=LABEL=root ro console=ttyS0 quiet panic=-1 net.ifnames=0 ${clock}`],
    ].flat();
  }

  /** Arguments for setpriv. */
  #ssh(...extra: readonly string[]): readonly string[] {
    const options = [
      'BatchMode=yes',
      'LogLevel=error',
      'StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null',
      'KexAlgorithms=curve25519-sha256',
    ];
    const ssh = ['ssh', '-F', 'none', '-i', join(this.#system, 'key'), ...options.flatMap((option) => ['-o', option])];
    return [...untilParentDies, 'nsenter', '--net', `--target=${this.pid}`, ...ssh, ...extra, 'root@127.0.0.1'];
  }

  /** Sends one command of the QEMU Machine Protocol, and resolves to its result. */
  async #ask(execute: string, args: object): Promise<unknown> {
    this.#qemu?.stdin.write(`${JSON.stringify({ execute, arguments: args })}\n`);
    for (;;) {
      const line = await this.#replies?.next();
      if (line === undefined || line.done === true) throw new Error('QEMU exited');
      const reply = JSON.parse(line.value) as { return?: unknown; error?: { desc: string } };
      if (reply.error !== undefined) throw new Error(`${execute}: ${reply.error.desc}`);
      if ('return' in reply) return reply.return;
    }
  }
}
