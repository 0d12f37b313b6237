import { hostPaths } from '../paths.ts';
import { surveyFleet, type Fleet } from '../plan/fleet.ts';
import type { Server } from '../server.ts';
import { SshServer } from '../ssh-server.ts';
import { SshHost } from '../ssh.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import type { ClusterFile } from './cluster-file.ts';

/** Closes all connections, and so releases the lock, when the work ends. */
export async function withServers<T>({ settings, entries }: ClusterFile, work: (survey: () => Promise<Fleet>) => Promise<T>): Promise<T> {
  const servers: Server[] = [];
  const connect = (ssh: string): Server => {
    const server = new SshServer(new SshHost(ssh, settings), hostPaths(settings.name), commandVersion());
    servers.push(server);
    return server;
  };
  try {
    return await work(() => surveyFleet(entries, connect));
  } finally {
    for (const server of servers) server.close();
  }
}
