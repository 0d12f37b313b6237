/** `renew-main.ts CLUSTER`: runs at boot and daily. The services read their certificates again without a restart. */
import { hostPaths } from '../paths.ts';
import { installCurrentCertificates } from './certificate-files.ts';

for (const file of installCurrentCertificates(hostPaths(process.argv[2] ?? ''))) process.stdout.write(`renewed ${file}\n`);
