import { firstStart } from './cluster.ts';
import { runStages } from './stages.ts';

await runStages(12, firstStart);
