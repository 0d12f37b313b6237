/** A synced write that misses the source of a running heal. */
import { randomUUID } from 'node:crypto';
import { allHosts, awaitConnections, awaitHeal, startProgram, type ShareHosts } from './cases.ts';

/** Resolves to the file's last four bytes on each brick, after `last` was written there during a heal. */
export async function writeDuringHeal(hosts: ShareHosts): Promise<readonly string[]> {
  const file = randomUUID();
  await using writer = startProgram(hosts, 2);
  // The writer's descriptor loses brick 0.
  await writer.call('lock', file, 'LOCK_EX');
  await hosts.killBrick(0);
  await hosts.startBrick(0);
  await awaitHeal(hosts);
  await writer.call('lock', file, 'LOCK_UN');
  try {
    // Brick 2 misses the content. The remaining self-heal daemon prefers its own brick, 0, as the source.
    for (const host of [1, 2]) await hosts.signalHealer(host, 'STOP');
    await hosts.partition(0, 2);
    await hosts.sh(0, `dd if=/dev/urandom of=${hosts.share(0)}/${file} bs=1M count=32 conv=notrunc,fsync status=none`);
    await Promise.all([writer.call('overwrite_end', file, `${hosts.brick(2)}/${file}`, 'last'), hosts.reconnect()]);
    await awaitConnections(hosts);
  } finally {
    await hosts.reconnect();
    for (const host of [1, 2]) await hosts.signalHealer(host, 'CONT');
  }
  await awaitHeal(hosts);
  return Promise.all(allHosts.map((host) => hosts.sh(host, `tail -c 4 ${hosts.brick(host)}/${file}`)));
}
