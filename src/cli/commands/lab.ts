/** `regent lab`: steps through a consensus protocol in the terminal, or model-checks it and its mutants. */
import { emitKeypressEvents } from 'node:readline';
import { createInterface } from 'node:readline/promises';
import { UsageError } from '../../domain/errors.ts';
import { back, beginPlay, choices, choose, frameAt, lengthOf, next, toTheEnd, type Player } from '../../labs/kernel/player.ts';
import { scenarioOf } from '../../labs/kernel/replay.ts';
import { play, type Scenario } from '../../labs/kernel/scenario.ts';
import { search } from '../../labs/kernel/search.ts';
import { protocols, type Protocol } from '../../labs/labs.ts';
import { briefText, frameText, headText, screenText } from '../lab/render.ts';
import type { Output } from '../../util/output.ts';

type Options = Readonly<Record<string, unknown>>;

/** Groups of mutually exclusive options. */
const alternatives = [
  ['list', 'check', 'mutant', 'scenario'],
  ['list', 'check', 'mutant', 'compareEtcd'],
  ['list', 'check', 'inspect', 'compareEtcd'],
  ['list', 'check', 'free', 'compareEtcd'],
  ['auto', 'free', 'inspect'],
  ['json', 'free'],
];

export async function lab(name: string | undefined, options: Options, output: Output): Promise<number> {
  const protocol = protocolNamed(name);
  for (const group of alternatives) {
    const [one, other] = group.filter((option) => options[option] !== undefined && options[option] !== false);
    if (one !== undefined && other !== undefined) {
      throw new UsageError(`${flagOf(one)} and ${flagOf(other)} cannot be combined`, { next: 'Run: ./regent lab --help' });
    }
  }
  if (options['list'] === true) return list(protocol, output);
  if (options['check'] === true) return check(protocol, output);
  if (typeof options['mutant'] === 'string') return counterexample(protocol, options['mutant'], options, output);
  const scenario = scenarioNamed(protocol, options['scenario']);
  return options['compareEtcd'] === true ? compare(protocol, scenario, options, output) : show(scenario, options, output);
}

const flagOf = (option: string): string => `--${option.replace('compareEtcd', 'compare-etcd')}`;

/** Plays the scenario, then kills the leader of the running cluster for comparison. */
async function compare({ name }: Protocol, scenario: Scenario, options: Options, output: Output): Promise<number> {
  const { compareEtcd, comparisonText, killIn } = await import('../../targets/local/chaos/compare-etcd.ts');
  const kill = name === 'raft' ? killIn(scenario) : null;
  if (kill === null) {
    throw new UsageError(`${name} ${scenario.name} kills no leader, so there is nothing to compare`, {
      next: 'Run: ./regent lab raft --scenario election --compare-etcd',
    });
  }
  const [{ openRigWorld }, { withLock }] = await Promise.all([import('../../targets/local/chaos/world.ts'), import('../../util/lock.ts')]);
  const cluster = String(options['name']);
  // `chaos` takes the same lock, so that only one fault is injected at a time.
  const comparison = await withLock(`the faults of ${cluster}`, 0, async () => {
    const world = await openRigWorld(cluster);
    try {
      return await compareEtcd(world, kill);
    } finally {
      await world.close();
    }
  });
  if (output.json) output.out(`${JSON.stringify({ scenario: scenario.name, steps: play(scenario).frames, comparison })}\n`);
  else {
    await show(scenario, { ...options, auto: true }, output);
    output.out(comparisonText(comparison));
  }
  return 0;
}

function protocolNamed(name: string | undefined): Protocol {
  const protocol = protocols.find((candidate) => candidate.name === name);
  const names = protocols.map((candidate) => candidate.name).join(', ');
  if (protocol === undefined)
    throw new UsageError(`there is no lab "${name ?? ''}"; there are ${names}`, { next: 'Run: ./regent lab raft' });
  return protocol;
}

function scenarioNamed({ name, scenarios }: Protocol, wanted: unknown): Scenario {
  const scenario = wanted === undefined ? scenarios[0] : scenarios.find((candidate) => candidate.name === wanted);
  if (scenario !== undefined) return scenario;
  const names = scenarios.map((candidate) => candidate.name).join(', ');
  throw new UsageError(`${name} has no scenario "${String(wanted)}"; it has ${names}`, { next: `Run: ./regent lab ${name} --list` });
}

function list({ name, source, scenarios, mutants }: Protocol, { out, json }: Output): number {
  const named = (all: readonly { readonly name: string; readonly about: string }[]) =>
    all.map(({ name: one, about }) => ({ name: one, about }));
  const lines = (all: readonly { readonly name: string; readonly about: string }[]): string =>
    all.map(({ name: one, about }) => `  ${one.padEnd(24)}${about}\n`).join('');
  if (json) out(`${JSON.stringify({ lab: name, source, scenarios: named(scenarios), mutants: named(mutants) })}\n`);
  else out(`${name}: ${source}\n\nScenarios (--scenario):\n${lines(scenarios)}\nMutants (--mutant):\n${lines(mutants)}`);
  return 0;
}

/** Checks the invariants in every reachable state of the protocol's small instances. */
function check({ name, instances }: Protocol, { out, json }: Output): number {
  const results = instances.map(({ says, instance, published }) => {
    const startedMs = performance.now();
    const { states, steps, depth, isComplete, counterexample: broken } = search(instance);
    const tookMs = Math.round(performance.now() - startedMs);
    const ok = broken === null && isComplete && states === (published ?? states);
    const held = published === undefined ? 'all invariants hold' : `the published count is ${published} states`;
    const verdict = isComplete ? held : (broken?.sentence ?? 'the search is incomplete');
    if (!json) out(`${says}: ${states} states, ${steps} steps, depth ${depth}, in ${tookMs} ms: ${verdict}\n`);
    return { instance: says, ok, states, steps, depth, tookMs };
  });
  const ok = results.every((result) => result.ok);
  if (json) out(`${JSON.stringify({ lab: name, ok, instances: results })}\n`);
  return ok ? 0 : 1;
}

/** Finds the shortest trace in which a mutant violates an invariant, and plays it as a scenario. */
async function counterexample({ name, mutants }: Protocol, wanted: string, options: Options, output: Output): Promise<number> {
  const mutant = mutants.find((candidate) => candidate.name === wanted);
  if (mutant === undefined) {
    const names = mutants.map((candidate) => candidate.name).join(', ');
    throw new UsageError(`${name} has no mutant "${wanted}"; it has ${names}`, { next: `Run: ./regent lab ${name} --list` });
  }
  if (!output.quiet && !output.json) output.err('searching …\n');
  const { counterexample: found, states } = search(mutant);
  if (found === null) {
    output.err(`regent: no counterexample within the bounds, in ${states} states\n`);
    return 1;
  }
  await show(scenarioOf(mutant, found), options, output);
  return 0;
}

async function show(scenario: Scenario, options: Options, output: Output): Promise<number> {
  if (options['inspect'] === true) return inspect(scenario, options, output);
  if (output.json) {
    const { frames } = play(scenario);
    output.out(`${JSON.stringify({ scenario: scenario.name, about: scenario.about, steps: frames })}\n`);
    return 0;
  }
  const isPlayed = options['auto'] !== true && process.stdin.isTTY === true && process.stdout.isTTY === true;
  if (isPlayed) await playInTerminal(scenario, output, options['free'] === true);
  else if (options['free'] === true) await playFromInput(scenario, output);
  else {
    const { frames } = play(scenario);
    const text = options['brief'] === true ? briefText : frameText;
    output.out(headText(scenario) + frames.map((frame) => text(frame, frames.length)).join(''));
  }
  return 0;
}

/** Serves the scenario in the inspector until interrupted. */
async function inspect(scenario: Scenario, { port }: Options, { out, err, json, quiet }: Output): Promise<number> {
  const number = Number(port);
  if (!Number.isInteger(number) || number < 0 || number > 65_535) {
    throw new UsageError(`--port ${String(port)}: expected an integer from 0 to 65535`, { next: 'Run: ./regent lab --help' });
  }
  const interrupted = new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
  });
  const { startLab } = await import('../lab/live-lab.ts');
  const running = await startLab(scenario, number);
  out(json ? `${JSON.stringify({ url: running.url })}\n` : `inspector: ${running.url}\n`);
  if (!quiet && !json) err('Step through the scenario or choose any move in the page. Press Ctrl-C to stop.\n');
  await interrupted;
  await running.close();
  return 0;
}

/** Plays one step per key press. @param isFree whether to start in free play, in which the user chooses the moves */
async function playInTerminal(scenario: Scenario, { out, move }: Output, isFree: boolean): Promise<void> {
  let player = beginPlay(scenario);
  let choosing = isFree;
  let typed = '';
  const draw = (): void => {
    move('\u001b[2J\u001b[H');
    const { rows, columns } = process.stdout;
    // A terminal of unknown size reports 0.
    out(screenText(player, choosing ? choices(player) : [], typed, { rows: rows || 24, columns: columns || 80 }));
  };
  emitKeypressEvents(process.stdin);
  process.stdin.setRawMode(true);
  process.stdin.resume();
  try {
    draw();
    await new Promise<void>((resolve) => {
      const onKey = (text: string | undefined, key: { readonly name?: string; readonly ctrl?: boolean }): void => {
        if (key.name === 'q' || (key.ctrl === true && (key.name === 'c' || key.name === 'd'))) {
          process.stdin.off('keypress', onKey);
          return resolve();
        }
        if (key.name === 'left' || key.name === 'p') player = back(player);
        else if (key.name === 's') [player, choosing] = [beginPlay(scenario), false];
        else if (key.name === 'f') [choosing, typed] = [!choosing || player.isFree, ''];
        else if (choosing && key.name === 'return') [player, typed] = [applyChoice(player, typed), ''];
        else if (choosing && /^\d$/.test(text ?? '')) typed += text;
        else if (choosing && key.name === 'backspace') typed = typed.slice(0, -1);
        else if (!choosing && key.name === 'a') player = toTheEnd(player);
        else if (!choosing && (key.name === 'right' || key.name === 'space' || key.name === 'return' || key.name === 'n'))
          player = next(player);
        draw();
      };
      process.stdin.on('keypress', onKey);
    });
  } finally {
    process.stdin.setRawMode(false);
    process.stdin.pause();
  }
}

function applyChoice(player: Player, typed: string): Player {
  const choice = choices(player)[Number(typed) - 1];
  return choice === undefined ? player : choose(player, choice);
}

/** Free play without a terminal. Each input line is a move's number, `back`, `next` or `quit`. */
async function playFromInput(scenario: Scenario, { out }: Output): Promise<void> {
  let player = beginPlay(scenario);
  const printStep = (): void => {
    const lines = choices(player).map(({ label }, k) => `  ${String(k + 1).padStart(3)}  ${label}\n`);
    out(`${frameText(frameAt(player), lengthOf(player))}${lines.join('')}`);
  };
  out(headText(scenario));
  printStep();
  for await (const line of createInterface({ input: process.stdin })) {
    const word = line.trim();
    if (word === 'quit') break;
    if (word === 'back') player = back(player);
    else if (word === 'next' || word === '') player = next(player);
    else if (choices(player)[Number(word) - 1] === undefined) {
      out(`"${word}" is not a valid move: enter a number, next, back or quit\n`);
      continue;
    } else player = applyChoice(player, word);
    printStep();
  }
}
