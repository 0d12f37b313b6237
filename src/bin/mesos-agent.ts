/** The embedded Mesos agent. */
import '../stand-ins/mesos/agent.ts';
