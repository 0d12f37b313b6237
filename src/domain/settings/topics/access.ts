import { hostNames, ipv4Addresses, listenAddress, origin, origins } from '../network-values.ts';
import { setting, topic, type ValueKind } from '../spec.ts';
import { matching, onOff, path } from '../values.ts';

/** No segment starts with a dot, which rules out `..` and the gateway's own `/.regent`. */
const urlPath: ValueKind<string> = {
  ...matching(/^\/([\w~@-][\w.~@-]*\/)*$/, (text) => text.length <= 200),
  placeholder: 'PATH',
  allowed: 'a URL path of letters, digits and . _ ~ @ -, such as /jupyter/',
  normalize: (text) => text.replace(/^\/?/, '/').replace(/\/?$/, '/'),
  schema: { type: 'string', pattern: '^[\\w.~@/-]+$' },
};

export const accessSettings = topic('Access and TLS:', [
  setting('listen', listenAddress, {
    help: 'address at which Jupyter is served',
    fallback: '127.0.0.1:8888',
    commands: ['up', 'run', 'gateway'],
    effect: ['start'],
  }),
  setting('baseUrl', urlPath, {
    help: 'path under which Jupyter is served, for a reverse proxy',
    fallback: '/',
    commands: ['up', 'run'],
    effect: ['start'],
  }),
  setting('publicOrigin', origin, {
    help: 'where users reach a reverse proxy; printed URLs, invitations and other links start with it',
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
  setting('tls', onOff, {
    help: 'serve Jupyter and the inspector over TLS; without tls-cert, `up` creates a certificate and a CA',
    fallback: false,
    commands: ['up'],
    effect: ['gateway', 'daemon'],
  }),
  setting('tlsCert', path(), {
    help: 'PEM certificate chain for Jupyter and the inspector; the gateway reloads it when it changes',
    commands: ['up', 'run', 'gateway'],
    effect: ['gateway', 'daemon'],
  }),
  setting('tlsKey', path(), {
    help: "the certificate's private key, in PEM (mode 0600)",
    commands: ['up', 'run', 'gateway'],
    effect: ['gateway', 'daemon'],
  }),
  setting('insecure', onOff, {
    help: 'allow plain HTTP on a non-loopback address',
    fallback: false,
    commands: ['up', 'run', 'gateway'],
    effect: ['gateway'],
  }),
  setting('hostNames', hostNames, {
    help: 'hostnames of this machine; the inspector accepts them, and `up --tls` adds them to its certificate',
    commands: ['up', 'run'],
    effect: ['gateway', 'daemon'],
  }),
  setting('allowOrigin', origins, {
    help: "other web origins that may call Jupyter with the user's session",
    commands: ['up', 'run', 'gateway'],
    effect: ['gateway', 'daemon', 'rollout'],
  }),
  setting('trustedProxy', ipv4Addresses, {
    help: 'reverse proxies whose X-Forwarded-Proto, -Host and -For headers are trusted',
    commands: ['up', 'gateway'],
    effect: ['gateway'],
  }),
]);
