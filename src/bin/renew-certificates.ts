/** `renew-certificates.ts CLUSTER`: runs at boot and daily. The services read their certificates again without a restart. */
import { hostPaths } from '../modes/servers/paths.ts';
import { installCurrentCertificates } from '../modes/servers/parts/certificate-files.ts';

for (const file of installCurrentCertificates(hostPaths(process.argv[2] ?? ''))) process.stdout.write(`renewed ${file}\n`);
