import { accessOf, endpointsOf, type EtcdServers } from '../adapters/clients/etcd-json.ts';
import { gatewayMetricsFlags } from '../domain/monitoring/metrics-ports.ts';
import type { Settings } from '../domain/settings.ts';
import { flags, regentProgram, type Program, type Runtime } from './program.ts';

export interface Gateway
  extends
    Pick<Settings, 'name' | 'listen'>,
    Partial<Pick<Settings, 'tlsCert' | 'tlsKey' | 'insecure' | 'allowOrigin' | 'trustedProxy' | 'metrics'>> {
  readonly infraEtcd: EtcdServers;
  readonly pool: string;
  /** The public key that routes are signed with. */
  readonly signer: string;
  /** Set while logins are on. */
  readonly loginKeyFile?: string | undefined;
  /** Whether the gateway records its address for the daemon's Calico policy. */
  readonly announces?: boolean;
  /** A TCP address that the gateway forwards to a UNIX socket. */
  readonly relay?: { readonly listen: string; readonly socket: string };
}

export function gatewayProgram(runtime: Runtime, gateway: Gateway): Program {
  const { name, infraEtcd, signer, pool, listen, relay } = gateway;
  const { ca, cert, key, login } = accessOf(infraEtcd);
  return regentProgram(runtime, 'gateway.ts', [
    `--name=${name}`,
    `--etcd=${endpointsOf(infraEtcd).join(',')}`,
    `--signer=${signer}`,
    `--pool=${pool}`,
    `--listen=${listen}`,
    ...(relay === undefined ? [] : [`--relay=${relay.listen}=${relay.socket}`]),
    ...flags({ 'etcd-ca': ca, 'etcd-cert': cert, 'etcd-key': key, 'etcd-login': login }),
    ...flags({ 'tls-cert': gateway.tlsCert, 'tls-key': gateway.tlsKey }),
    ...(gateway.insecure === true ? ['--insecure'] : []),
    ...flags({ 'allow-origin': gateway.allowOrigin?.join(','), 'trusted-proxy': gateway.trustedProxy?.join(',') }),
    ...flags({ 'login-key': gateway.loginKeyFile }),
    ...(gateway.announces === true ? ['--announce'] : []),
    ...gatewayMetricsFlags(gateway.metrics),
  ]);
}
