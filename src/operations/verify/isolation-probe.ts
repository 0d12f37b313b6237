/** C9: containers can reach only their own network. */
import { shellQuote } from '../../util/shell.ts';
import type { Probes } from './probes.ts';
import { shortId, execIn, exitReason, type Snapshot, type ClusterView } from './cluster-view.ts';

/** Connects to all targets in parallel and prints the open ones. Even on a busy host, an open port responds well within the 1.5 s. */
const connectScript = `import errno,select,socket,sys,time
poll=select.poll(); asked={}
for target in sys.argv[1:]:
    host,port=target.split(':'); s=socket.socket(); s.setblocking(False)
    if s.connect_ex((host,int(port))) not in (0,errno.EINPROGRESS): continue
    asked[s.fileno()]=(s,target); poll.register(s,select.POLLOUT)
end=time.monotonic()+1.5
while asked and time.monotonic()<end:
    for fd,_ in poll.poll(max(0,(end-time.monotonic())*1000)):
        s,target=asked.pop(fd); poll.unregister(fd)
        if s.getsockopt(socket.SOL_SOCKET,socket.SO_ERROR)==0: print(target)
        s.close()`;

export async function probeIsolation(cluster: ClusterView, { containers, tasks }: Snapshot, probes: Probes): Promise<void> {
  const listeners = await cluster.listeners();
  probes.check(listeners.length > 0, "cannot list the control plane's listeners");
  await Promise.all(
    containers.map(async ({ id, taskId }) => {
      const agent = tasks.find((task) => task.taskId === taskId)?.hostname;
      const closed = listeners.filter(({ openTo }) => openTo === undefined || openTo !== agent);
      const targets = closed.map(({ address, port }) => `${address}:${port}`);
      const container = shortId(id);
      const { exitCode, stdout, stderr } = await execIn(cluster, id, `python3 -c ${shellQuote(connectScript)} ${targets.join(' ')}`, {
        timeoutMs: 12_000,
      });
      if (!probes.check(exitCode === 0, `cannot probe the network from ${container}: ${exitReason(exitCode, stderr)}`)) return;
      const open = stdout.split('\n');
      for (const { address, port, of } of closed)
        probes.check(!open.includes(`${address}:${port}`), `${container} reaches ${address}:${port} of ${of}`);
    }),
  );
}
