import { listenAddressLike, listenAddressOrFreePort } from '../network-values.ts';
import { setting, topic, type ValueKind } from '../spec.ts';
import { matching, onOff, oneOf, orWord, path, withAliases } from '../values.ts';

const isNoUrl = (text: string): boolean => !/:\/\/|^mailto:/.test(text);

/** A webhook's URL is a credential, so it is refused where process lists and saved settings would show it. */
const notifyFile: ValueKind<string> = {
  ...matching(/./, isNoUrl),
  placeholder: 'FILE',
  allowed: 'the path of a YAML file with the key webhook or mail',
  isPath: isNoUrl,
};

export const monitoringSettings = topic('Monitoring:', [
  setting('socket', path('PATH'), { help: "the UNIX socket of the daemon's API", commands: ['run', 'gateway'] }),
  setting('logLevel', withAliases(oneOf<string>('fatal', 'error', 'warn', 'info', 'debug', 'trace'), { warning: 'warn' }), {
    placeholder: 'LEVEL',
    help: 'daemon log level',
    fallback: 'info',
    commands: ['up', 'run', 'gateway'],
    effect: ['live'],
  }),
  setting('notify', notifyFile, {
    help: 'where to report failed jobs and outages (mode 0600)',
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
  setting('metrics', orWord('off', listenAddressLike(9750)), {
    help: "address of the daemon's Prometheus metrics; the gateway uses the next port, and standby daemons those after it",
    commands: ['up', 'run', 'gateway'],
    effect: ['gateway', 'daemon'],
  }),
  setting('inspect', orWord('off', listenAddressOrFreePort), {
    help: 'address of the inspector',
    fallback: '127.0.0.1:0',
    commands: ['up', 'run'],
    effect: ['gateway', 'daemon'],
  }),
  setting('allowControl', onOff, {
    help: 'allow sending events to the statecharts from the URL of `regent inspect --control`',
    fallback: false,
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
]);
