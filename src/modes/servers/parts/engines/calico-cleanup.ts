/** Felix leaves its rules and routes in place when it stops. This removes them. */
import type { HookContext } from '../../part.ts';

const routeProtocol = '80';

/** Input for `iptables-restore --noflush` that deletes Calico's chains and rules from the output of `iptables-save`. */
function deletions(saved: string): string {
  const tables = saved.split(/^(?=\*)/m).filter((table) => table.startsWith('*'));
  return tables
    .flatMap((table) => {
      const [header = '', ...lines] = table.split('\n');
      const chains = lines.flatMap((line) => /^:(cali-\S+)/.exec(line)?.[1] ?? []);
      const hooks = lines.filter((line) => /^-A (?!cali-).*(--comment "?cali:|-[io] cali\+)/.test(line));
      const commands = [
        ...hooks.map((rule) => rule.replace('-A', '-D')),
        ...['-F', '-X'].flatMap((verb) => chains.map((chain) => `${verb} ${chain}`)),
      ];
      return commands.length === 0 ? [] : [header, ...commands, 'COMMIT', ''];
    })
    .join('\n');
}

export async function removeDataplane({ deployment, run }: HookContext): Promise<void> {
  await run('iptables-nft-restore', ['--noflush'], { input: deletions(await run('iptables-nft-save', [])) });
  await run('ip', ['route', 'flush', 'root', deployment.pool, 'proto', routeProtocol]);
  // A link disappears by itself together with its container's network namespace.
  for (const [link] of (await run('ip', ['-brief', 'link'])).matchAll(/^(cali[0-9a-f-]{11}|vxlan\.calico)/gm))
    await run('ip', ['link', 'delete', link]).catch(() => '');
  // Felix 3.32 keeps its ARP rules in an nftables table, even in iptables mode.
  for (const [table] of (await run('nft', ['list', 'tables'])).matchAll(/^table (ip calico|arp calico-arp)$/gm))
    await run('nft', [`delete ${table}`]);
  if (deployment.calico.kind !== 'embedded')
    for (const [set] of (await run('ipset', ['list', '-name'])).matchAll(/^cali4.*/gm)) await run('ipset', ['destroy', set]);
}
