import { MachineError, errorMessageOf } from '../../../domain/errors.ts';
import type { HookContext } from '../part.ts';

export interface UnitState {
  readonly isActive: boolean;
  readonly isEnabled: boolean;
  readonly isLoaded: boolean;
}

const jobTimeoutMs = 600_000;

export class Systemd {
  readonly #run: HookContext['run'];

  constructor(run: HookContext['run']) {
    this.#run = run;
  }

  /** Templates have no state, so they are absent from the result. */
  async states(units: readonly string[]): Promise<ReadonlyMap<string, UnitState>> {
    const names = units.filter((unit) => !unit.includes('@.'));
    if (names.length === 0) return new Map();
    const blocks = (await this.#run('systemctl', ['show', '--property=ActiveState,UnitFileState,LoadState', ...names])).split('\n\n');
    const parse = (block = ''): UnitState => ({
      isActive: /^ActiveState=(active|reloading)$/m.test(block),
      isEnabled: /^UnitFileState=enabled$/m.test(block),
      isLoaded: /^LoadState=loaded$/m.test(block),
    });
    return new Map(names.map((name, position) => [name, parse(blocks[position])]));
  }

  async reloadUnitFiles(): Promise<void> {
    await this.#run('systemctl', ['daemon-reload']);
  }

  /** Waits for the job. An error quotes the unit's log. */
  async control(verb: 'start' | 'restart' | 'reload' | 'stop' | 'enable' | 'disable', unit: string): Promise<void> {
    try {
      await this.#run('systemctl', ['--no-reload', verb, unit], { timeoutMs: jobTimeoutMs });
    } catch (error) {
      throw new MachineError(`cannot ${verb} ${unit}: ${errorMessageOf(error).split('\n', 1).join()}\n${await this.log([unit])}`);
    }
  }

  /** The last journal lines of these units, indented. */
  async log(units: readonly string[]): Promise<string> {
    if (units.length === 0) return '';
    const args = ['--quiet', '--lines=8', '--output=cat', ...units.map((unit) => `--unit=${unit}`)];
    return (await this.#run('journalctl', args).catch(() => '')).trim().replace(/^(.{1,300}).*$/gm, '    $1');
  }
}
