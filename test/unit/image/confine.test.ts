/** Tests `confine`, the seccomp wrapper for container processes. It needs no privileges, so it runs directly on the host. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootfsDirectory } from '../../../src/provision/image/image.ts';
import { skipUnless } from '../../prerequisites.ts';

const confine = join(rootfsDirectory, 'usr/lib/regent/confine');
/** Uses x86-64 syscall numbers and reports EPERM as "refused". The arguments are harmless if a call is allowed. */
const tried = `import ctypes, errno, socket, subprocess, threading
call = ctypes.CDLL(None, use_errno=True).syscall
def answer(*arguments): return "refused" if call(*arguments) == -1 and ctypes.get_errno() == errno.EPERM else "open"
print("io_uring", answer(425, 0, 0), "keys", answer(250, 0, -3, 0), "namespace", answer(272, 0x10000000))
try: print("hypervisor", socket.socket(40, 1) and "open")
except PermissionError: print("hypervisor refused")
except OSError: print("hypervisor open")
threading.Thread(target=print, args=["threads"]).start()
print(subprocess.run(["echo", "programs"], capture_output=True, text=True).stdout)`;
const tell = ['sh', '-c', 'grep -E "^(Seccomp|NoNewPrivs):" /proc/self/status; ulimit -Hn; exec python3 -c "$0"', tried];
const canRun =
  process.arch === 'x64' && skipUnless(spawnSync('/usr/bin/python3', ['--version']).status === 0, 'Python is missing') === false;

test('confine blocks syscalls used in container escapes, and allows threads and subprocesses', { skip: !canRun }, () => {
  const { stdout, stderr } = spawnSync(confine, tell, { encoding: 'utf8' });
  assert.match(stdout, /^NoNewPrivs:\t1\nSeccomp:\t2\n/, stderr);
  assert.ok(Number(stdout.split('\n')[2]) <= 16_384);
  assert.match(stdout, /io_uring refused keys refused namespace refused\n/);
  assert.match(stdout, /hypervisor refused\n/);
  assert.match(stdout, /threads/);
  assert.match(stdout, /programs/);
  const [program = '', ...args] = tell;
  assert.match(spawnSync(program, args, { encoding: 'utf8' }).stdout, /io_uring open/, 'without it the same is open');
});
