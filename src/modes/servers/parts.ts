import type { Part } from './part.ts';
import { base } from './parts/base.ts';
import { calico } from './parts/calico.ts';
import { certificates } from './parts/certificates.ts';
import { daemon } from './parts/daemon.ts';
import { dataFolders } from './parts/data-folders.ts';
import { docker } from './parts/docker.ts';
import { egress } from './parts/egress.ts';
import { engineCheck } from './parts/engine-check.ts';
import { firewall } from './parts/firewall.ts';
import { floatingAddress } from './parts/floating-address.ts';
import { gateway } from './parts/gateway.ts';
import { hostService } from './parts/host-service.ts';
import { image } from './parts/image.ts';
import { infraEtcd } from './parts/infra-etcd.ts';
import { mesh } from './parts/mesh.ts';
import { mesosAgent } from './parts/mesos-agent.ts';
import { mesosMaster } from './parts/mesos-master.ts';
import { share } from './parts/share.ts';
import { storage } from './parts/storage.ts';
import { zookeeper } from './parts/zookeeper.ts';

/** Applied in this order, and removed in reverse. */
export const parts: readonly Part[] = [
  base,
  engineCheck,
  firewall,
  mesh,
  certificates,
  hostService,
  infraEtcd,
  storage,
  share,
  dataFolders,
  docker,
  image,
  calico,
  egress,
  zookeeper,
  mesosMaster,
  mesosAgent,
  daemon,
  gateway,
  floatingAddress,
];
