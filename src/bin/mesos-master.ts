/** The embedded Mesos master. */
import '../stand-ins/mesos/master.ts';
