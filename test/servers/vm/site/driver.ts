/**
 * driver.ts SOCKET: runs in the guest, and keeps a test site alive between stages, so that it is saved with the guest. A POST with a
 * stage's name and a version of stages.ts runs that stage. Timeouts here follow the guest's clock.
 */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { DeployedCluster } from '../../hosts/site/deployed-cluster.ts';
import { Site } from '../../hosts/site/site.ts';
import type { SiteStages, StageRequest } from './stages.ts';

const cluster = new DeployedCluster(await Site.start(3, { debian: 13 }), 'lab');
cluster.configure({ 'storage-size': '4G' });
let count = 0;

/** Each request brings the source, so that a resumed run has the corrections that were made since the guest was saved. */
async function runStage({ name, source }: StageRequest): Promise<void> {
  count += 1;
  const file = join(import.meta.dirname, `stages-${count}.ts`);
  writeFileSync(file, source);
  const { siteStages } = (await import(file)) as { siteStages: SiteStages };
  const stage = siteStages[name];
  if (stage === undefined) throw new Error(`no stage is called "${name}"`);
  await stage(cluster);
}

createServer((request, response) => {
  json(request)
    .then((body) => runStage(body as StageRequest))
    .then(
      () => response.end(),
      async (error: unknown) => response.writeHead(500).end(`${await cluster.journals(200).catch(String)}\n${inspect(error)}`),
    );
}).listen(process.argv[2]);
