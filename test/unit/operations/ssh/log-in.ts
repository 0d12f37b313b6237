/** Child process of log-in.test.ts: logs in with the first `ssh` on the PATH. */
import { logIn } from '../../../../src/operations/ssh/login.ts';

const grant = { hostCas: ['ssh-ed25519 AAAA host-ca'], certificate: 'a certificate' };
process.exitCode = await logIn({ user: 'regent', address: '10.1.2.3', command: ['true'], authorize: () => Promise.resolve(grant) });
