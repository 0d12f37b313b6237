/** Felix and the CNI plugin without Kubernetes. The same settings serve Calico and the embedded stand-in. */
import { join } from 'node:path';
import type { EtcdAccess } from '../adapters/clients/etcd-json.ts';
import { binPath, nodeEnvironment, type Environment, type Program, type Runtime } from './program.ts';
import { pathsOf } from './versions/paths-0.8.0.ts';

export const felixHealthPort = 9099;

export const embeddedCalico = (sourceDir: string): string => binPath(sourceDir, 'embedded-calico');
/** A cluster's stored description may name the folder in a copy of an earlier release. */
export const isEmbeddedCalico = (binDir: string): boolean =>
  pathsOf('src/bin/embedded-calico/calico').some((path) => join(binDir, 'calico').endsWith(`/${path}`));

export interface CalicoNode {
  readonly name: string;
  readonly address: string;
  readonly binDir: string;
  /** Felix reports the programmed endpoints below this folder. */
  readonly runDir: string;
  readonly network: string;
  readonly pool: string;
  /** The MTU of the containers' interfaces. Default: 1500. */
  readonly mtu?: number;
  readonly etcd: EtcdAccess & { readonly endpoints: readonly string[] };
  /** The action for traffic from a container to its own host. */
  readonly endpointToHost: 'Drop' | 'Accept';
}

export function felixProgram(runtime: Runtime, node: CalicoNode): Program {
  return { command: [join(node.binDir, 'calico-felix')], env: { ...nodeEnvironment(runtime), ...felixEnvironment(node) } };
}

function felixEnvironment(node: CalicoNode): Environment {
  const { ca, cert, key, login } = node.etcd;
  const endpoints = node.etcd.endpoints.join(',');
  return {
    // Without the unprefixed pair, Felix looks for Kubernetes.
    DATASTORE_TYPE: 'etcdv3',
    ETCD_ENDPOINTS: endpoints,
    FELIX_DATASTORETYPE: 'etcdv3',
    FELIX_ETCDENDPOINTS: endpoints,
    ...(ca !== undefined && { ETCD_CA_CERT_FILE: ca, FELIX_ETCDCAFILE: ca }),
    ...(cert !== undefined && { ETCD_CERT_FILE: cert, FELIX_ETCDCERTFILE: cert }),
    ...(key !== undefined && { ETCD_KEY_FILE: key, FELIX_ETCDKEYFILE: key }),
    ...(login !== undefined && { ETCD_LOGIN_FILE: login }),
    FELIX_FELIXHOSTNAME: node.name,
    FELIX_INTERFACEPREFIX: 'cali',
    FELIX_IPV6SUPPORT: 'false',
    FELIX_IPTABLESBACKEND: 'nft',
    FELIX_PROGRAMCLUSTERROUTES: 'Enabled',
    FELIX_BPFENABLED: 'false',
    FELIX_XDPENABLED: 'false',
    FELIX_DebugSkipCTLBCleanup: 'true',
    FELIX_IPINIPENABLED: 'false',
    FELIX_USAGEREPORTINGENABLED: 'false',
    FELIX_HEALTHENABLED: 'true',
    // Health is probed from outside the node.
    FELIX_HEALTHHOST: node.address,
    FELIX_HEALTHPORT: String(felixHealthPort),
    FELIX_LOGFILEPATH: 'none',
    FELIX_LOGSEVERITYFILE: 'none',
    FELIX_LOGSEVERITYSYS: 'none',
    FELIX_LOGSEVERITYSCREEN: 'Warning',
    FELIX_REPORTINGINTERVALSECS: '0',
    // Seconds until Felix reverts another program's changes to routes and rules.
    FELIX_ROUTEREFRESHINTERVAL: '10',
    FELIX_IPTABLESREFRESHINTERVAL: '10',
    FELIX_NFTABLESREFRESHINTERVAL: '10',
    FELIX_DEFAULTENDPOINTTOHOSTACTION: node.endpointToHost.toUpperCase(),
    FELIX_ENDPOINTSTATUSPATHPREFIX: node.runDir,
  };
}

/** The text of the network's CNI configuration. Apache Mesos reads only results of version 0.2.0. */
export function cniConfig(node: CalicoNode, cniVersion: '0.2.0' | '0.3.1'): string {
  const { endpoints, ca, cert, key, login } = node.etcd;
  const config = {
    cniVersion,
    name: node.network,
    type: 'calico',
    datastore_type: 'etcdv3',
    etcd_endpoints: endpoints.join(','),
    etcd_ca_cert_file: ca,
    etcd_cert_file: cert,
    etcd_key_file: key,
    etcd_login_file: login,
    nodename: node.name,
    nodename_file_optional: true,
    mtu: node.mtu ?? 1500,
    log_level: 'warning',
    ipam: { type: 'calico-ipam', ipv4_pools: [node.pool] },
  };
  return `${JSON.stringify(config, null, 1)}\n`;
}
