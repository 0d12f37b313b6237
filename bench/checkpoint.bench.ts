/** The run time of a pandas and a Polars notebook with and without checkpoints, in the leader container of a local cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellQuote } from '../src/util/shell.ts';
import { observeRoles } from '../src/operations/verify/chaos/faults.ts';
import { execIn } from '../src/operations/verify/cluster-view.ts';
import { openChaosCluster } from '../src/modes/local/chaos/cluster.ts';
import { comparedRow, type Subject } from './compare.ts';
import { spread, withCluster } from './own-cluster.ts';
import { inOrderOf, roundsOr } from './rounds.ts';
import type { Row } from './run.ts';

interface Run {
  readonly stateMib: number;
  readonly notebookMs: number;
  readonly hooksMs: number;
  readonly durableMs: number;
  readonly trivialCellMs: number;
  readonly smallTrivialCellMs: number;
  readonly peakMib: number;
}
type Mode = 'plain' | 'checkpoints';
type Library = keyof typeof libraries;

const libraries = { pandas: 'pandas', polars: 'Polars' };
const requirements = join(import.meta.dirname, 'checkpoint-requirements.txt');
const rounds = roundsOr(6);
const program = shellQuote(readFileSync(join(import.meta.dirname, 'checkpoint_notebooks.py'), 'utf8'));
const python = 'env HOME=/shared/home /opt/jupyter/bin/python';

export default function measure(): Promise<readonly Row[]> {
  return withCluster(
    async ({ name }) => {
      const world = await openChaosCluster(name);
      try {
        const { leader } = await observeRoles(world, Math.random);
        const all: Row[] = [];
        for (const library of ['pandas', 'polars'] as const) {
          const runs: Record<Mode, Run[]> = { plain: [], checkpoints: [] };
          const modes = ['plain', 'checkpoints'] as const;
          for (let round = 0; round < rounds; round += 1)
            for (const mode of inOrderOf(round, modes)) {
              const { exitCode, stdout, stderr } = await execIn(world, leader.id, `${python} -c ${program} ${library} ${mode}`, {
                timeoutMs: 600_000,
              });
              if (exitCode !== 0) throw new Error(`the notebook failed: ${stderr}`);
              runs[mode].push(JSON.parse(stdout) as Run);
            }
          all.push(...rows(library, runs));
        }
        return all;
      } finally {
        await world.close();
      }
    },
    ['--requirements', requirements],
  );
}

function rows(library: Library, runs: Readonly<Record<Mode, readonly Run[]>>): readonly Row[] {
  const of = (mode: Mode, key: keyof Run): number[] => runs[mode].map((run) => run[key]);
  const compared = (subject: Subject, key: keyof Run): Row => comparedRow(subject, of('plain', key), of('checkpoints', key));
  const alone = (what: string, key: keyof Run): Row => {
    const measured = spread(of('checkpoints', key)).text;
    return { what, measured, cells: [what, '', measured] };
  };
  const name = libraries[library];
  return [
    compared({ what: `${name}: a notebook with ${runs.plain[0]?.stateMib} MiB of state`, limits: `checkpoint.${library}` }, 'notebookMs'),
    alone(`${name}: its time in the hooks around cells`, 'hooksMs'),
    alone(`${name}: from its last cell until the checkpoint is durable`, 'durableMs'),
    compared({ what: `${name}: \`x = 1\` beside that state`, limits: 'checkpoint.inertCell' }, 'trivialCellMs'),
    compared({ what: `${name}: \`x = 1\` beside a small state`, limits: 'checkpoint.inertCell' }, 'smallTrivialCellMs'),
    compared({ what: `${name}: peak memory`, unit: 'MiB', limits: 'checkpoint.memory' }, 'peakMib'),
  ];
}
