/** Tests regent_sessions.py, which kills the processes started by Jupyter's kernels and terminals when Jupyter exits. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootfsDirectory } from '../../../src/provision/image/image.ts';
import { skipUnless } from '../../prerequisites.ts';

const python = '/usr/bin/python3';

/** Starts a terminal with a background job in its own process group, and a process unrelated to Jupyter. */
const program = `import json, os, subprocess, sys, time
sys.path.insert(0, sys.argv[1])
import regent_sessions
other = subprocess.Popen(["sleep", "600"], start_new_session=True)
jupyter = subprocess.Popen([sys.executable, "-c", """
import os, subprocess, time
shell = subprocess.Popen(["bash", "-c", "set -m; sleep 600 & echo $!; wait"], start_new_session=True)
os.write(1, b"%d\\\\n" % shell.pid)
time.sleep(600)
"""], stdout=subprocess.PIPE, text=True)
shell, job = sorted(int(jupyter.stdout.readline()) for _ in range(2))
sessions = regent_sessions.sessions_of(jupyter.pid)
jupyter.kill()
regent_sessions.end(sessions)
def runs(pid):
    try:
        with open(f"/proc/{pid}/stat") as file:
            return file.read().rpartition(")")[2].split()[0] not in "ZX"
    except OSError:
        return False
until = time.monotonic() + 10
while (runs(shell) or runs(job)) and time.monotonic() < until:
    time.sleep(0.01)
print(json.dumps([sessions == {shell}, runs(shell), runs(job), runs(other.pid)]))
other.kill()`;

test(
  "a terminal's background job is killed when Jupyter exits, and unrelated processes survive",
  {
    skip: skipUnless(spawnSync(python, ['--version']).status === 0, 'Python is missing'),
  },
  () => {
    const folder = join(rootfsDirectory, 'usr/lib/regent/python');
    const { stdout, stderr } = spawnSync(python, ['-B', '-c', program, folder], { encoding: 'utf8', timeout: 30_000 });
    assert.notEqual(stdout, '', stderr);
    assert.deepEqual(JSON.parse(stdout), [true, false, false, true]);
  },
);
