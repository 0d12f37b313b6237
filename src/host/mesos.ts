/** The embedded Mesos master and agent. */
import { flags, lowMemoryFlags, regentProgram, type Program, type Runtime } from './program.ts';

export const mesosAgentPort = 5051;

export interface MesosMaster {
  readonly address: string;
  readonly port: number;
  readonly workDir: string;
  readonly credentialsFile: string;
  /** A principal that may only act as an agent. */
  readonly agentPrincipal?: string;
  /** Set if several masters elect a leader. */
  readonly zookeeper?: { readonly url: string; readonly sessionMs: number };
}

export function mesosMasterProgram(runtime: Runtime, master: MesosMaster): Program {
  const args = flags({
    ip: master.address,
    port: master.port,
    'work-dir': master.workDir,
    'allocation-interval': 250,
    credentials: master.credentialsFile,
    'agent-principal': master.agentPrincipal,
    zk: master.zookeeper?.url,
    'zk-session-timeout': master.zookeeper?.sessionMs,
  });
  return regentProgram(runtime, 'mesos-master.ts', args, lowMemoryFlags);
}

export interface MesosAgent {
  readonly name: string;
  readonly address: string;
  /** The master's URL, or `zk://…`. */
  readonly master: string;
  readonly zookeeperSessionMs: number;
  readonly credentialFile: string;
  readonly workDir: string;
  readonly dockerHost: string;
  readonly cniConfigDir: string;
  readonly cniPluginsDir: string;
  readonly endpointStatusDir: string;
  readonly storageDir: string;
  readonly cpus: number;
  readonly memMib: number;
}

export function mesosAgentProgram(runtime: Runtime, agent: MesosAgent): Program {
  const args = flags({
    master: agent.master,
    credential: agent.credentialFile,
    'zk-session-timeout': agent.zookeeperSessionMs,
    ip: agent.address,
    port: mesosAgentPort,
    hostname: agent.name,
    'work-dir': agent.workDir,
    'docker-host': agent.dockerHost,
    'cni-config-dir': agent.cniConfigDir,
    'cni-plugins-dir': agent.cniPluginsDir,
    'endpoint-status-dir': agent.endpointStatusDir,
    attributes: `storage:${agent.storageDir}`,
    resources: `cpus:${agent.cpus};mem:${agent.memMib};disk:10000`,
  });
  return regentProgram(runtime, 'mesos-agent.ts', args, lowMemoryFlags);
}
