/** Replays the recorded exchanges. It compares each response at once, because later requests need the id mapping that this yields. */
import { setTimeout as sleep } from 'node:timers/promises';
import { decode, encode, type Message } from '../../../src/protocols/mesos/codec.ts';
import { Deadline, until } from '../../support/deadline.ts';
import { sendRequest, postJson, Stream } from './client.ts';
import type { Cluster } from './cluster.ts';
import { countValues, factsOf, headOf, type Comparison, type Facts, type Verdict } from './comparison.ts';
import { observedFacts, recordedFacts, statusOf, withoutEngineFields, type ComparisonMode } from './comparison-mode.ts';
import { Offers } from './offers.ts';
import { encodingOf, eventsOf, isStream, readScenario, recordingsFolder, type Exchange } from './recordings.ts';
import type { Action, Scenario } from './scenarios.ts';

const eventTimeoutMs = 20_000;
const heartbeatMs = 15_000;

export interface Outcome {
  readonly name: string;
  readonly recorded: Facts;
  readonly observed: Facts;
  readonly verdict: Verdict;
}

interface OpenStream {
  readonly exchange: Exchange;
  readonly recorded: readonly Message[];
  readonly stream: Stream;
  readonly differences: string[];
  /** The number of values compared so far. */
  values: number;
  /** The number of events compared so far. */
  compared: number;
}

export interface ReplayOptions {
  /** The leading master's URL, which changes after a failover. */
  readonly url: () => string;
  /** The target of the scenario's actions. */
  readonly cluster?: Cluster;
  readonly comparison: Comparison;
  readonly mode: ComparisonMode;
}

export class Replay {
  readonly #url: () => string;
  readonly #cluster: Cluster | undefined;
  readonly #mode: ComparisonMode;
  readonly #comparison: Comparison;
  readonly #open: OpenStream[] = [];
  readonly #sentAtMs = new Map<string, number>();
  readonly #taken = new Set<string>();
  readonly #unknownFrameworkId = `never-was-${Date.now()}`;
  #agentId: string | undefined;
  readonly outcomes: Outcome[] = [];

  constructor({ url, cluster, comparison, mode }: ReplayOptions) {
    this.#url = url;
    this.#cluster = cluster;
    this.#comparison = comparison;
    this.#mode = mode;
  }

  async run({ name, steps }: Scenario, folder: string = recordingsFolder): Promise<void> {
    const exchanges = readScenario(name, folder).filter((exchange) => this.#mode.skipReason(exchange.name) === undefined);
    for (const exchange of exchanges) {
      const short = exchange.name.replace(`${name}/`, '');
      const { after = [], since, before = [], closeAfter, isForStandby = false } = steps[short] ?? {};
      for (const action of before) await this.#act(action);
      await this.#awaitEvents(exchange, after);
      if (this.#mode.offers === 'any') await this.#takeOffers(exchange);
      if (since !== undefined) await sleep((this.#sentAtMs.get(since.exchange) ?? 0) + since.ms - performance.now());
      this.#sentAtMs.set(short, performance.now());
      await this.#send(exchange, isForStandby ? (this.#cluster?.standbyUrl ?? this.#url()) : this.#url(), closeAfter);
    }
    for (const open of this.#open) {
      await this.#until(() => this.#matched(open) >= open.recorded.length, `all events of ${open.exchange.name}`).catch((error: unknown) =>
        open.differences.push(String(error)),
      );
      this.#finish(open);
    }
    this.#open.length = 0;
    this.outcomes.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async #send(exchange: Exchange, url: string, closeAfter: number | undefined): Promise<void> {
    const request = {
      method: exchange.method,
      path: exchange.path,
      headers: this.#translated(exchange.headers),
      body: this.#translatedBody(exchange),
    };
    if (!isStream(exchange)) {
      const recorded = recordedFacts(this.#mode, exchange);
      const observed = observedFacts(this.#mode, exchange.name, await sendRequest(url, request));
      this.outcomes.push({
        name: exchange.name,
        recorded,
        observed,
        verdict: { ...this.#comparison.compare(recorded, observed), recorded: countValues(factsOf(exchange.response)) },
      });
      return;
    }
    const { events: recorded = [] } = recordedFacts(this.#mode, exchange);
    const stream = await Stream.open(url, request);
    const open: OpenStream = { exchange, recorded, stream, differences: [], values: 0, compared: 0 };
    this.#open.push(open);
    const { compared, differences } = this.#comparison.compare(headOf(exchange.response), headOf(stream));
    open.values = compared;
    open.differences.push(...differences);
    if (closeAfter === undefined) return;
    await this.#until(() => this.#matched(open) >= Math.min(closeAfter, recorded.length), `${closeAfter} events of ${exchange.name}`);
    stream.close();
  }

  /** Compares a stream's new events, and returns the number of events compared so far. */
  #matched(open: OpenStream): number {
    const observed = this.#observedEvents(open);
    while (open.compared < Math.min(observed.length, open.recorded.length)) {
      const k = open.compared;
      const { compared, differences } = this.#comparison.compare(open.recorded[k], observed[k]);
      open.values += compared;
      open.differences.push(...differences.map((difference) => `event ${k}${difference}`));
      open.compared += 1;
    }
    return open.compared;
  }

  #finish(open: OpenStream): void {
    const { exchange, recorded, stream, differences, values } = open;
    const observed = this.#observedEvents(open);
    const surplus = observed.slice(recorded.length);
    if (surplus.length > 0) differences.push(`${surplus.length} events were not recorded: ${JSON.stringify(surplus).slice(0, 400)}`);
    const beats = heartbeats(stream.events);
    const dueBeats = Math.floor((stream.endedAtMs - stream.startedAtMs) / heartbeatMs);
    // A heartbeat may have been in flight when the stream was closed.
    if (stream.status === 200 && recorded.length > 1 && Math.abs(beats - 1 - dueBeats) > 1)
      differences.push(`${beats} heartbeats in ${Math.round(stream.endedAtMs - stream.startedAtMs)} ms`);
    this.outcomes.push({
      name: exchange.name,
      recorded: { ...headOf(exchange.response), events: recorded },
      observed: { ...headOf(stream), events: observed },
      verdict: {
        recorded: countValues({ ...headOf(exchange.response), events: eventsOf(exchange).map(withoutEngineFields) }),
        compared: values,
        differences,
      },
    });
    stream.close();
  }

  #observedEvents({ exchange, stream }: OpenStream): readonly Message[] {
    return this.#mode.expected(exchange.name, { ...headOf(stream), events: this.#mode.comparedEvents(stream.events) }).events ?? [];
  }

  /** Waits for a suitable offer, and maps the exchange's recorded offer and agent ids to it. */
  async #takeOffers({ name, headers, body }: Exchange): Promise<void> {
    const call = this.#decoded(headers, body);
    const wanted = Offers.wantedBy(call);
    if (wanted.length === 0) return;
    const offers = (): Offers =>
      new Offers(
        this.#open.flatMap(({ stream }) => stream.events),
        this.#taken,
      );
    await this.#until(() => offers().find(call, this.#agentId) !== undefined, `an offer for ${name}`);
    const { id, agentId } = offers().find(call, this.#agentId) ?? { id: '', agentId: '' };
    this.#taken.add(id);
    this.#agentId ??= agentId;
    this.#comparison.learn(wanted[0] ?? '', id);
    this.#comparison.learn(Offers.agentOf(call) ?? '', agentId);
  }

  /** Waits for the events whose ids an exchange uses, and for those in `after`. */
  async #awaitEvents(exchange: Exchange, after: readonly string[]): Promise<void> {
    const bodyText = exchange.body.toString('latin1');
    for (const open of this.#open) {
      const ids = open.recorded.map(idOf);
      const needed = open.recorded.findLastIndex((event, k) => {
        const id = ids[k] ?? null;
        // The recorder did not wait for a resent update.
        if (id === null || ids.indexOf(id) < k) return false;
        return (
          bodyText.includes(id) ||
          bodyText.includes(Buffer.from(id, 'base64').toString('latin1')) ||
          after.some((end) => id.endsWith(end) || stateOf(event) === end)
        );
      });
      await this.#until(() => this.#matched(open) > needed, `event ${needed} of ${open.exchange.name}, before ${exchange.name}`);
    }
  }

  async #until(condition: () => boolean, what: string): Promise<void> {
    const deadline = new Deadline(eventTimeoutMs);
    while (!condition()) {
      const { leftMs } = deadline;
      if (leftMs <= 0) throw new Error(`timed out after ${eventTimeoutMs} ms waiting for ${what}`);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, leftMs);
        for (const { stream } of this.#open) {
          stream.onChange = () => {
            clearTimeout(timer);
            resolve();
          };
        }
      });
    }
  }

  async #act(action: Action): Promise<void> {
    const cluster = this.#cluster;
    if (cluster === undefined) throw new Error(`"${action}" needs an embedded cluster`);
    switch (action) {
      case 'kill the agent':
        return cluster.killAgent();
      case 'start the agent':
        return cluster.startAgent();
      case 'pause the agent':
        return cluster.pauseAgent();
      case 'resume the agent':
        return cluster.resumeAgent();
      case 'kill the leading master':
        return cluster.killMaster();
      case 'kill the container':
        return cluster.docker.killAll();
      case 'kill the executor': {
        const running = this.#open.flatMap(({ stream }) => stream.events).findLast((event) => stateOf(event)?.endsWith(' TASK_RUNNING'));
        const status = statusOf(running ?? {}) as { container_status: { executor_pid: number } };
        process.kill(status.container_status.executor_pid, 'SIGKILL');
        return undefined;
      }
      case 'wait until the agent is unreachable':
        for (const open of this.#open) await this.#until(() => open.stream.events.some(({ type }) => type === 'FAILURE'), 'FAILURE');
    }
    return undefined;
  }

  #translated(headers: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, this.#comparison.translate(value)]));
  }

  #translatedBody({ headers, body }: Exchange): Buffer {
    if (encodingOf(headers) === 'json') return Buffer.from(this.#comparison.translate(this.#renamed(body.toString('utf8'))));
    const call = this.#decoded(headers, body);
    // Some recorded requests are deliberately malformed.
    if (call === null) return body;
    return Buffer.from(encode('scheduler.Call', JSON.parse(this.#comparison.translate(JSON.stringify(call))) as Message, 'protobuf'));
  }

  /** A long-lived master remembers framework ids, so each run needs a new one. */
  #renamed(text: string): string {
    return this.#mode.offers === 'any' ? text.replaceAll('never-was-0001', this.#unknownFrameworkId) : text;
  }

  #decoded(headers: Readonly<Record<string, string>>, body: Buffer): Message | null {
    try {
      return decode('scheduler.Call', body, encodingOf(headers));
    } catch {
      return null;
    }
  }
}

const heartbeats = (events: readonly Message[]): number => events.filter(({ type }) => type === 'HEARTBEAT').length;

/** The task id and state of an update that needs an acknowledgement; `null` for any other event. */
function stateOf(event: Message): string | null {
  const { task_id: task, state, uuid } = statusOf(event) ?? {};
  return uuid === undefined ? null : `${(task as { value: string }).value} ${String(state)}`;
}

/** The id by which a later exchange refers to an event. */
function idOf(event: Message): string | null {
  const offer = (event['offers'] as { offers: { id: { value: string } }[] } | undefined)?.offers.at(-1);
  const uuid = (event['update'] as { status: { uuid?: string } } | undefined)?.status.uuid;
  const framework = (event['subscribed'] as { framework_id?: { value: string } } | undefined)?.framework_id;
  return offer?.id.value ?? uuid ?? framework?.value ?? null;
}

const sleepCommand = { shell: true, value: 'sleep 1000' };
const smallResources = [
  { name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } },
  { name: 'mem', type: 'SCALAR', scalar: { value: 32 } },
];

/** Recreates the history of a recorded master: a framework with one running task. Its stream stays open until `close` or `teardown`. */
export async function startFramework(
  url: string,
  info: Message,
  task: { readonly id: string; readonly name: string },
  isSubscribedTwice: boolean,
): Promise<{ readonly teardown: () => Promise<unknown>; readonly close: () => void }> {
  const id = info['id'] as { value: string };
  const body = Buffer.from(JSON.stringify({ type: 'SUBSCRIBE', framework_id: id, subscribe: { framework_info: info } }));
  const headers = { 'content-type': 'application/json', accept: 'application/json' };
  const request = { method: 'POST', path: '/api/v1/scheduler', headers, body };
  const first = await Stream.open(url, request);
  const stream = isSubscribedTwice ? await Stream.open(url, request) : first;
  const call = (message: Message): Promise<unknown> =>
    postJson(url, '/api/v1/scheduler', { framework_id: id, ...message }, { 'mesos-stream-id': stream.headers['mesos-stream-id'] ?? '' });
  const next = (matches: (event: Message) => boolean): Promise<Message> =>
    until(`an event of ${id.value}`, () => stream.events.find(matches), eventTimeoutMs).catch((cause: unknown) => {
      stream.close();
      throw new Error(`${id.value} received only ${JSON.stringify(stream.events)}`, { cause });
    });
  const [offer] = ((await next(({ type }) => type === 'OFFERS'))['offers'] as { offers: { id: Message; agent_id: Message }[] }).offers;
  await call({
    type: 'ACCEPT',
    accept: {
      offer_ids: [offer?.id],
      operations: [
        {
          type: 'LAUNCH',
          launch: {
            task_infos: [
              { name: task.name, task_id: { value: task.id }, agent_id: offer?.agent_id, resources: smallResources, command: sleepCommand },
            ],
          },
        },
      ],
    },
  });
  for (const state of ['TASK_STARTING', 'TASK_RUNNING']) {
    const { status } = (await next(({ update }) => (update as { status: Message } | undefined)?.status['state'] === state))['update'] as {
      status: Message;
    };
    await call({ type: 'ACKNOWLEDGE', acknowledge: { agent_id: status['agent_id'], task_id: status['task_id'], uuid: status['uuid'] } });
  }
  await call({ type: 'SUPPRESS' });
  return { teardown: () => call({ type: 'TEARDOWN' }), close: () => stream.close() };
}
