import {
  engineKinds,
  type DeploymentStatus,
  type HostReport,
  type HostStatus,
  type ServiceStatus,
} from '../../domain/monitoring/host-health.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';

const report = s.object<HostReport>({
  version: s.string(),
  services: s.array(s.object<ServiceStatus>({ name: s.string(), unit: s.string(), state: s.string('"active" if healthy') })),
  hasFloatingAddress: s.boolean(),
  isDaemonActive: s.boolean(),
  brick: s.nullable(s.object({ isOnline: s.boolean(), pendingHeals: s.integer('Objects that lack a copy') })),
  freeMib: s.integer(),
  data: s.optional(s.array(s.string('A data folder, with :rw if it is writable'))),
  dataProblems: s.optional(s.array(s.string('Why a data folder is unavailable'))),
  space: s.optional(s.object({ totalBytes: s.integer('What files may use of the storage'), freeBytes: s.integer() })),
});

export const getHosts = route({
  id: 'getHosts',
  method: 'GET',
  path: '/v1/hosts',
  summary: 'Get the state of every host. Only for a cluster that was installed with deploy',
  response: s.object<DeploymentStatus>({
    floatingAddress: s.nullable(s.string()),
    mesos: s.oneOf(...engineKinds),
    calico: s.oneOf(...engineKinds),
    hosts: s.array(
      s.object<HostStatus>({
        name: s.string(),
        address: s.string(),
        isControl: s.boolean(),
        report: s.nullable(report),
        error: s.nullable(s.string('Why there is no report')),
      }),
    ),
  }),
});
