/** Earlier releases document this path as the command that builds the node image. */
import { main } from '../../provision/image/build.ts';

await main();
