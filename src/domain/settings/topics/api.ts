import { listenAddressLike } from '../network-values.ts';
import { setting, topic } from '../spec.ts';
import { listOf, path } from '../values.ts';

const endpoints = listOf(
  (url) => /^https:\/\/[^\s/?#@]+$/.test(url) && URL.canParse(url),
  (url) => (url.includes('://') ? url.toLowerCase() : `https://${url.toLowerCase()}`).replace(/\/$/, ''),
);

export const apiSettings = topic('Operator API:', [
  setting('apiListen', listenAddressLike(7443), {
    help: 'also serve the API on TLS, to clients with a certificate',
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
  setting('endpoint', endpoints, {
    placeholder: 'URL[,URL]',
    help: "the daemons' api-listen addresses",
    allowed: 'https://HOST:PORT, or several separated by commas',
    commands: [],
  }),
  setting('credentials', path('FILE'), {
    help: 'the client certificate file that the endpoint requires (mode 0600)',
    commands: [],
  }),
]);
