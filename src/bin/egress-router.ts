/** A server's egress router: `egress-router.ts CONFIG`. */
import { readFileSync } from 'node:fs';
import { createEtcdJsonClient } from '../adapters/clients/etcd-json.ts';
import { followEgressPolicy } from '../adapters/egress/router/service.ts';
import type { RouterConfig } from '../modes/servers/parts/egress.ts';

const { site, etcd } = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8')) as RouterConfig;

followEgressPolicy(site, createEtcdJsonClient(etcd), ({ severity, code, sentence }) => {
  process.stdout.write(`${severity} ${code}: ${sentence}\n`);
});
