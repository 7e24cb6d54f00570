/**
 * Runs workflows in simulation while their workers crash after journal entries, pause, and lose or delay messages, and
 * while signals race with timeouts. Every execution of a step returns a new token, so two histories cannot look alike.
 */
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { expect } from 'vitest';
import { MemoryBackend } from '../../../backends/memory/index.ts';
import { LossyLink } from '../../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../../coordinator.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { WorkflowAttempt, WorkflowScope } from '../definition/scope.ts';
import type { WorkflowRunInfo } from '../queries/run-info.ts';
import { type Entry, type RunData, stepKeyOf } from '../storage/format/run.ts';

const TTL_MS = 600;
const TIMEOUT_MS = 400;
const RUNS = ['0', '1', '2', '3'];
const [FAILING, CANCELLED] = ['2', '3'];
const FAULTS_UNTIL_MS = 5000;
/** Fewer than the five that make a run stuck. */
const OUTAGES_MAX = 3;
const FINISHED_BY_MS = 40_000;

/** A deliberate bug in the store. */
export type Bug = 'no fence' | 'lost wake-up';

type Queues = MemoryBackend['queues'];

const BUGS: Readonly<Record<Bug, (queues: Queues) => void>> = {
  'no fence'(queues) {
    const [append, exchange] = [queues.append.bind(queues), queues.exchange.bind(queues)];
    const holders = new Map<string, string>();
    queues.exchange = async (queue, settlements, claim) => {
      const response = await exchange(queue, settlements, claim);
      for (const { id } of response.jobs) holders.set(id, claim!.claimId);
      return response;
    };
    queues.append = (queue, writes, ttlMs) =>
      append(
        queue,
        writes.map((write) => ({ ...write, claimId: holders.get(write.id)! })),
        ttlMs,
      );
  },
  'lost wake-up'(queues) {
    const exchange = queues.exchange.bind(queues);
    queues.exchange = (queue, settlements, claim) =>
      exchange(
        queue,
        settlements.map((each) => ({ ...each, inboxSeen: undefined })),
        claim,
      );
  },
};

class Simulation {
  /** How often each kind of event has happened, to show that the faults are not idle. */
  readonly seen = { crashes: 0, repeats: 0, timeouts: 0, signals: 0 };
  readonly world: World;
  readonly #dice: ReturnType<World['stream']>;
  readonly #server: SimNode;
  #backend!: MemoryBackend;
  readonly #violations: string[] = [];
  /** By step key: what any execution of a function has been given, and how often the step has run. */
  readonly #delivered = new Map<string, Set<unknown>>();
  readonly #started = new Map<string, number>();
  readonly #recorded = new Set<string>();
  readonly #undone: string[] = [];
  /** By step key, the run's id and the step's name. */
  readonly #names = new Map<string, string>();
  #outages = 0;
  #tokens = 0;

  constructor(seed: bigint) {
    this.world = new World({ seed });
    this.#dice = this.world.stream('faults');
    this.#server = this.world.node('server');
  }

  async run(bug: Bug | undefined): Promise<void> {
    const { world } = this;
    this.#server.start(() => {});
    await world.run({ forMs: 1 });
    this.#backend = new MemoryBackend(this.#server.env);
    if (bug !== undefined) BUGS[bug](this.#backend.queues as Queues);
    const nodes = ['a', 'b'].map((name) => world.node(name));
    this.#watchJournals(nodes);
    for (const node of nodes) node.start((env) => this.#work(env));
    world.at(1 + this.#dice.below(FAULTS_UNTIL_MS / 2), 'pause', () => {
      const node = nodes[this.#dice.below(nodes.length)]!;
      if (node.isRunning && this.#outages++ < OUTAGES_MAX) node.pause(2 * TTL_MS);
    });
    await world.settle(
      this.#server.call((env) => this.#drive(env)),
      2 * FINISHED_BY_MS,
    );
  }

  get #isFaulty(): boolean {
    return this.world.nowMs < FAULTS_UNTIL_MS;
  }

  /** Notes the recorded steps, and crashes workers right after an entry has become durable. */
  #watchJournals(nodes: readonly SimNode[]): void {
    const { world } = this;
    const queues = this.#backend.queues as Queues;
    const append = queues.append.bind(queues);
    queues.append = async (queue, writes, ttlMs) => {
      const lengths = await append(queue, writes, ttlMs);
      for (const { id, record } of writes.filter((_, index) => lengths[index] !== undefined)) {
        const run: RunData = JSON.parse((await queues.get(queue, [id]))[0]!.data);
        for (const entry of JSON.parse(record) as Entry[])
          if (entry.kind === 'done' && entry.call.type === 'step')
            this.#recorded.add(stepKeyOf(queue.split('/')[1]!, run, entry.call));
      }
      const node = nodes[this.#dice.below(nodes.length)]!;
      if (this.#isFaulty && this.#dice.below(12) === 0 && this.#outages++ < OUTAGES_MAX)
        world.at(world.nowMs, 'crash', () => {
          this.seen.crashes++;
          if (node.isRunning) node.crash();
          world.at(world.nowMs + 50, 'restart', () => node.isRunning || node.start((env) => this.#work(env)));
        });
      return lengths;
    };
  }

  #connect(env: Env): Coordinator {
    const dice = this.#dice;
    // A request that is delayed beyond the claim's lifetime arrives when another worker has the run.
    const delayMs = (): number =>
      this.#isFaulty && dice.below(30) === 0 ? TTL_MS + dice.below(TTL_MS) : 1 + dice.below(20);
    const link = new LossyLink(env, this.#server, () => this.#isFaulty && dice.below(25) === 0, delayMs);
    return new Coordinator<never>(link.before(this.#backend), env, undefined, { onWarning() {} });
  }

  #work(env: Env): void {
    const { orders, parts } = this.#define(this.#connect(env), env);
    for (const each of [orders, parts]) each.work({ ttlMs: TTL_MS, pollMs: 200, concurrentMax: 3 });
  }

  #define(shared: Coordinator, env: Env) {
    const work = async ({ key, attempt }: WorkflowAttempt): Promise<{ key: string; token: number }> => {
      if (this.#recorded.has(key)) this.#violations.push(`the recorded step ${key} ran again`);
      if (attempt === 1 && this.#started.has(key)) this.seen.repeats++;
      this.#started.set(key, attempt);
      await sleep(env, 1 + this.#dice.below(150));
      if (attempt === 1 && this.#dice.below(8) === 0) throw new Error('try again');
      return { key, token: ++this.#tokens };
    };
    const step = async (wf: WorkflowScope, name: string): Promise<string> => {
      const named = (attempt: WorkflowAttempt): ReturnType<typeof work> => {
        this.#names.set(attempt.key, `${wf.id} ${name}`);
        return work(attempt);
      };
      const compensate = ({ undoes }: { undoes: string }): void => {
        this.#names.set(undoes, `${wf.id} ${name}`);
        this.#undone.push(undoes);
      };
      const { key, token } = await wf.step(name, named, { compensate });
      this.#deliver(key, token);
      return name;
    };
    const options = { retryDelayMs: () => 50 };
    const parts = shared.workflow('parts', (wf) => step(wf, 'make'), options);
    const run = async (wf: WorkflowScope): Promise<unknown[]> => {
      await step(wf, 'first');
      this.#deliver(`${wf.id} race`, await Promise.race([step(wf, 'left'), step(wf, 'right'), wf.sleep('limit', 80)]));
      const early = await wf.receive('event', { timeoutMs: TIMEOUT_MS });
      this.#deliver(`${wf.id} event`, early);
      const made = await Promise.all([wf.child('part', parts, undefined), wf.child('part', parts, undefined)]);
      const events = [early ?? (await wf.receive('event')), await wf.receive('event')];
      if (wf.id === FAILING) throw new Error('failed');
      if (wf.id === CANCELLED) await wf.receive('never');
      return [...made, ...events];
    };
    return { parts, orders: shared.workflow('orders', run, options) };
  }

  #deliver(key: string, value: unknown): void {
    this.#delivered.set(key, (this.#delivered.get(key) ?? new Set()).add(value));
  }

  async #drive(env: Env): Promise<void> {
    const client = this.#define(this.#connect(env), env).orders;
    const insist = async (call: () => Promise<unknown>): Promise<void> => {
      for (let isDone = false; !isDone;)
        isDone = await call().then(
          () => true,
          ({ reason }) => reason === 'run-finished',
        );
    };
    const send = async (id: string): Promise<void> => {
      await insist(() => client.start(id));
      for (const event of ['one', 'two']) {
        await sleep(env, TIMEOUT_MS / 2 + this.#dice.below(3 * TIMEOUT_MS));
        await insist(() => client.signal(id, 'event', event, { dedupeKey: event }));
      }
    };
    const cancel = sleep(env, 1500 + this.#dice.below(1000)).then(async () => {
      await insist(() => client.start(CANCELLED));
      await insist(() => client.cancel(CANCELLED));
    });
    await Promise.all([cancel, ...RUNS.map(send)]);
    const { orders, parts } = this.#define(new Coordinator<never>(this.#backend, env), env);
    let runs: WorkflowRunInfo[];
    do {
      await sleep(env, 500);
      runs = (await Promise.all(RUNS.map((id) => orders.get(id)))) as WorkflowRunInfo[];
    } while (runs.some(({ finishedAt }) => finishedAt === undefined) && this.world.nowMs < FINISHED_BY_MS);
    this.#check(runs);
    expect((await parts.list('stuck')).runs, 'the stuck children').toEqual([]);
  }

  #check(runs: readonly WorkflowRunInfo[]): void {
    const forked = [...this.#delivered].filter(([, values]) => values.size > 1).map(([key]) => key);
    for (const { steps } of runs)
      for (const { type, state, result } of steps) {
        const { key, token } = Object(result);
        if (type === 'step' && state === 'done' && this.#delivered.get(key)?.has(token) === false) forked.push(key);
        if (type === 'receive' && state !== 'abandoned') this.seen[state === 'done' ? 'signals' : 'timeouts']++;
      }
    expect([...forked, ...this.#violations], 'the steps with two histories').toEqual([]);
    const completed = { state: 'completed', result: ['make', 'make', 'one', 'two'] };
    expect(
      runs.map(({ state, result, error }) =>
        state === 'completed' ? { state, result } : state === 'stuck' ? error : state,
      ),
      'how the runs have ended',
    ).toEqual([completed, completed, 'failed', 'cancelled']);
    for (const id of RUNS) {
      const own = (keys: Iterable<string>): string[] =>
        [...new Set(keys)].map((key) => this.#names.get(key)!).filter((name) => name.startsWith(`${id} `));
      const undone = own(this.#undone);
      const order = ['right', 'left', 'first'].map((name) => `${id} ${name}`).filter((key) => undone.includes(key));
      expect(undone, `the order of the compensations of run ${id}`).toEqual(
        id === FAILING || id === CANCELLED ? order : [],
      );
      if (id === FAILING || id === CANCELLED)
        expect(undone, `the compensated steps of run ${id}`).toEqual(expect.arrayContaining(own(this.#started.keys())));
    }
  }
}

/** Rejects if an invariant is broken. Returns how often the interesting events have happened. */
export async function runWithCrashes(
  seed: bigint,
  bug?: Bug,
): Promise<Readonly<Record<'crashes' | 'repeats' | 'timeouts' | 'signals', number>>> {
  const simulation = new Simulation(seed);
  try {
    await simulation.run(bug);
    return simulation.seen;
  } catch (cause) {
    throw new Error(`runWithCrashes(${seed}n): ${(cause as Error).message}`, { cause });
  }
}
