/**
 * Three processes call a few actors while they crash, pause, restart, and lose their connections to each other and to
 * the backend. Afterwards the faults end, and the stored states, the history of calls and what subscribers have
 * seen are checked.
 */
import type { ActorCommit, ActorStore } from '@quorate/engines';
import { sleep } from '@quorate/engines/internal';
import { MemoryBackend } from '@quorate/engines/memory';
import type { Env, RandomStream } from '@quorate/env';
import { assert, fieldOf } from '@quorate/patterns/base';
import { checkHistory, ILLEGAL, type Model, type Operation } from '@quorate/sim/check';
import { type Actors, defineActor } from '../index.ts';
import { type Fate, Fleet, LEASE_MS, type Process } from './fleet.fixture.ts';

/** Counts the calls that handlers make. Each entry must be counted once, however often its handler has run. */
const ledger = defineActor('ledger', {
  state: () => ({}) as Record<string, number>,
  calls: { count: (self, entry: string) => (self.state[entry] = (self.state[entry] ?? 0) + 1) },
  reads: { all: (self) => self.state },
});

const inbox = defineActor('inbox', {
  state: () => ({ from: {} as Record<string, number[]> }),
  calls: {
    async receive(self, sender: string, call: number) {
      if (call % 4 === 0) await self.call(ledger, 'main').count(`message ${call}`);
      self.state.from[sender] = [...(self.state.from[sender] ?? []), call];
    },
  },
  reads: { all: (self) => self.state.from },
});

let varyingKeys = 0;

/** Records the numbers of its calls, and forwards each one to the inbox. */
const log = defineActor('log', {
  state: () => ({ calls: [] as number[], isAlarmSet: false, rings: 0, extraAlarms: 0 }),
  calls: {
    /** Returns the new length, or minus the length if it has changed nothing. */
    async append(self, call: number, kind: Kind, hasVaryingKey: boolean = false) {
      if (kind === 'if-even' && self.state.calls.length % 2 === 1) return -self.state.calls.length;
      self.state.calls.push(call);
      if (kind === 'nested' || kind === 'keyed') {
        const key = hasVaryingKey ? `run ${++varyingKeys}` : undefined;
        await self.call(ledger, 'main', { key }).count(`first ${call}`);
        await self.call(inbox, 'main').all();
        await self.call(ledger, 'main').count(`second ${call}`);
      }
      self.send(inbox, 'main').receive(self.id, call);
      if (kind === 'throw') throw new Error('the handler has failed');
      if (!self.state.isAlarmSet) self.alarm('ring', { delayMs: 700, id: 'next', argument: self.state.rings + 1 });
      self.state.isAlarmSet = true;
      return self.state.calls.length;
    },
  },
  reads: { length: (self) => self.state.calls.length, calls: (self) => self.state.calls, all: (self) => self.state },
  alarms: {
    async ring(self, ring: number) {
      await self.call(ledger, 'main').count(`alarm ${self.id} ${ring}`);
      if (!self.state.isAlarmSet || ring !== ++self.state.rings) self.state.extraAlarms += 1;
      self.state.isAlarmSet = false;
    },
  },
});

/**
 * Faults that the checks must find: a store that accepts former owners, a handler that gives its inner call a key that
 * varies, a caller that delays some calls, and a subscriber that stops listening.
 */
export type Bug = 'no-generation-check' | 'varying-inner-key' | 'reordering-caller' | 'deaf-subscriber';

const TYPES = { log, inbox, ledger };
const KINDS = ['plain', 'plain', 'keyed', 'if-even', 'nested', 'throw', 'read', 'read'] as const;
type Kind = (typeof KINDS)[number];
const IDS = ['a', 'b', 'c'];
const FAULTS_MS = 5 * LEASE_MS;

interface Call extends Operation<Kind, number> {
  readonly id: string;
  readonly number: number;
  output: number | undefined;
  return: number;
  outcome: 'confirmed' | 'not-applied' | 'unknown';
}

interface Subscription {
  readonly process: Process<typeof TYPES>;
  readonly id: string;
  /** The number of calls that were confirmed to have been applied before it began. */
  readonly lengthBefore: number;
  readonly values: (readonly number[])[];
  isOpen: boolean;
}

/** The state is the number of applied calls. */
const MODEL: Model<Kind, number, number> = {
  name: 'log',
  initial: 0,
  step(length, kind, output) {
    const isAppended = kind !== 'read' && !(kind === 'if-even' && length % 2 === 1);
    const expected = isAppended ? length + 1 : kind === 'read' ? length : -length;
    return output !== expected ? ILLEGAL : length + Number(isAppended);
  },
  identity: (length) => length,
  describeOperation: (kind, output) => `${kind} → ${output}`,
  describeState: String,
};

class Scenario {
  readonly calls: Call[] = [];
  readonly #fleet: Fleet;
  readonly #processes = new Map<string, Process<typeof TYPES>>();
  readonly #subscriptions: Subscription[] = [];
  readonly #random: RandomStream;
  readonly #bug: Bug | undefined;
  #launches = 0;
  #events = 0;
  #isFaulty = true;

  constructor(fleet: Fleet, bug: Bug | undefined) {
    this.#bug = bug;
    this.#fleet = fleet;
    this.#random = fleet.world.stream('faults');
  }

  async run(): Promise<void> {
    const fleet = this.#fleet;
    for (const name of ['p', 'q', 'r']) this.#launch(name);
    while (fleet.world.nowMs < FAULTS_MS) {
      await fleet.wait(this.#below(LEASE_MS / 2));
      this.#disturb();
    }
    this.#isFaulty = false;
    fleet.world.net.heal();
    await fleet.wait(3 * LEASE_MS);
    await this.#check(await fleet.start('checker', TYPES));
  }

  #below(bound: number): number {
    return this.#random.below(bound);
  }

  #launch(name: string): void {
    const process = this.#fleet.launch(name, TYPES, { idleMs: 300, timeoutMs: 2 * LEASE_MS, handOverMs: 500 });
    this.#processes.set(name, process);
    process.fate = () => this.#ordinaryFate();
    const client = `${name}${++this.#launches}`;
    const work = async (actors: Actors<typeof TYPES>, env: Env): Promise<void> => {
      // Two of them share their polls.
      for (const id of [this.#anyId(), 'a', 'a']) void this.#subscribe(process, env, id);
      while (this.#isFaulty) {
        const id = this.#anyId();
        for (let burst = 1 + this.#below(3); burst > 0; burst--) void this.#call(client, actors, env, id);
        await sleep(env, this.#below(600));
      }
    };
    void process.started.then(
      () => process.begin(work),
      () => {},
    );
  }

  #anyId(): string {
    return IDS[this.#below(IDS.length)]!;
  }

  async #subscribe(process: Process<typeof TYPES>, env: Env, id: string): Promise<void> {
    await sleep(env, this.#below(LEASE_MS));
    const lengthBefore = Math.max(0, ...this.calls.map((call) => (call.id === id ? (call.output ?? 0) : 0)));
    const subscription: Subscription = { process, id, lengthBefore, values: [], isOpen: true };
    this.#subscriptions.push(subscription);
    const pauseMaxMs = 1 + this.#below(2) * 1000;
    try {
      for await (const calls of process.actors.log(id).calls.subscribe()) {
        if (this.#bug !== 'deaf-subscriber' || subscription.values.length < 3) subscription.values.push(calls);
        await sleep(env, this.#below(pauseMaxMs));
      }
    } catch (error) {
      // Only the first value may time out. Otherwise it stays open, and fails the check.
      if (subscription.values.length > 0 || !['timed-out', 'closed'].includes(String(fieldOf(error, 'code')))) return;
    }
    subscription.isOpen = false;
  }

  #ordinaryFate(): Fate {
    const delays = { delayMs: 1 + this.#below(20), responseDelayMs: 1 + this.#below(20) };
    const draw = this.#isFaulty ? this.#below(40) : -1;
    return draw === 0 ? { ...delays, loses: 'request' } : draw === 1 ? { ...delays, loses: 'response' } : delays;
  }

  #disturb(): void {
    const { world } = this.#fleet;
    const [name, process] = [...this.#processes][this.#below(3)]!;
    const forMs = this.#below(2 * LEASE_MS);
    const until = world.nowMs + forMs;
    const restart = (): void => {
      if (this.#processes.get(name) !== process) return;
      process.node.kill();
      world.at(world.nowMs + 1, 'restart', () => this.#processes.get(name) === process && this.#launch(name));
    };
    const during = (fate: () => Fate): void => {
      process.fate = () => (world.nowMs < until ? fate() : this.#ordinaryFate());
    };
    const faults = [
      restart,
      () => void process.begin((actors) => actors.close()).then(restart, restart),
      () => process.node.pause(forMs),
      () => during(() => ({ loses: 'request' })),
      () => during(() => ({ delayMs: until - world.nowMs })),
      () => world.net.resetConnections(name, name === 'p' ? 'q' : 'p'),
      () => {
        const partition = world.net.unplug(name);
        world.at(until, 'heal', () => partition[Symbol.dispose]());
      },
    ];
    if (process.node.isRunning && !process.node.isPaused) faults[this.#below(faults.length)]!();
  }

  async #call(client: string, actors: Actors<typeof TYPES>, env: Env, id: string): Promise<void> {
    const [kind, number] = [KINDS[this.#below(KINDS.length)]!, this.calls.length];
    const call: Call = {
      client,
      id,
      number,
      input: kind,
      output: undefined,
      call: ++this.#events,
      return: Number.POSITIVE_INFINITY,
      outcome: 'unknown',
    };
    this.calls.push(call);
    const stub = actors.log(id, { key: kind === 'keyed' ? `key ${number}` : undefined });
    if (this.#bug === 'reordering-caller') await sleep(env, this.#below(5));
    try {
      if (kind === 'read') call.output = await stub.length();
      else if (kind === 'keyed')
        call.output = await Promise.any([stub.append(number, kind), stub.append(number, kind)]);
      else call.output = await stub.append(number, kind, this.#bug === 'varying-inner-key');
      call.return = ++this.#events;
      call.outcome = 'confirmed';
    } catch (error) {
      if (fieldOf(error, 'outcome') === 'not-applied') call.outcome = 'not-applied';
    }
  }

  async #check(checker: Process<typeof TYPES>): Promise<void> {
    const readAll = () =>
      checker.run((actors) => Promise.all([actors.inbox('main').all(), ...IDS.map((id) => actors.log(id).all())]));
    let [received, ...states] = await readAll();
    // Failed alarms and deliveries wait for their backoff.
    const isQuiet = (): boolean =>
      states.every(
        ({ calls, isAlarmSet }, index) => !isAlarmSet && (received[IDS[index]!]?.length ?? 0) >= calls.length,
      );
    for (let seconds = 0; seconds < 60 && !isQuiet(); seconds++) {
      await this.#fleet.wait(1000);
      [received, ...states] = await readAll();
    }
    // Slow subscribers catch up.
    await this.#fleet.wait(2500);
    const counts = await checker.run((actors) => actors.ledger('main').all());
    for (const [index, id] of IDS.entries()) {
      const { calls: applied, isAlarmSet, rings, extraAlarms } = states[index]!;
      const calls = this.calls.filter((call) => call.id === id);
      for (const { number, input, output, outcome } of calls) {
        const times = applied.filter((each) => each === number).length;
        const mustApply = outcome === 'confirmed' && input !== 'read' && output! > 0;
        const mayApply = mustApply || (outcome === 'unknown' && input !== 'throw');
        assert(
          times >= Number(mustApply) && times <= Number(mayApply),
          `exactly once: the ${outcome} call ${number} was applied ${times} times`,
        );
      }
      // The final state shows what each call with an unknown outcome has done.
      const history = calls.flatMap((call) => {
        const output = call.output ?? (applied.indexOf(call.number) + 1 || undefined);
        return output === undefined ? [] : [{ ...call, output }];
      });
      assert(
        checkHistory(history, MODEL).verdict === 'linearizable',
        `linearizability: the history of ${id} is illegal`,
      );
      assert(
        String(received[id] ?? []) === String(applied),
        `messages: ${id} has sent ${applied}, but ${received[id]} arrived`,
      );
      assert(!isAlarmSet && extraAlarms === 0, `alarms: one of ${id} was lost or has fired twice`);
      checkInnerCalls(counts, [
        ...calls.flatMap(({ number, input }) =>
          applied.includes(number) && (input === 'nested' || input === 'keyed')
            ? [`first ${number}`, `second ${number}`]
            : [],
        ),
        ...applied.flatMap((number) => (number % 4 === 0 ? [`message ${number}`] : [])),
        ...Array.from({ length: rings }, (_, ring) => `alarm ${id} ${ring + 1}`),
      ]);
      checkOrder(history);
      for (const each of this.#subscriptions) if (each.id === id) checkSubscription(each, applied, this.#processes);
    }
  }
}

function checkInnerCalls(counts: Readonly<Record<string, number>>, required: readonly string[]): void {
  for (const entry of [...required, ...Object.keys(counts)])
    assert(counts[entry] === 1, `inner calls: "${entry}" was applied ${counts[entry] ?? 0} times`);
}

/** Each call must see what the earlier calls of its process have done, and none of what the later ones have. */
function checkOrder(history: readonly Call[]): void {
  const lengths = new Map<unknown, number>();
  for (const { client, number, input, output = 0 } of history) {
    if (input === 'read') continue;
    const lengthBefore = output > 0 ? output - 1 : -output;
    assert(lengthBefore >= (lengths.get(client) ?? 0), `order: call ${number} of ${client} overtook an earlier one`);
    lengths.set(client, Math.abs(output));
  }
}

function checkSubscription(
  { process, id, lengthBefore, values, isOpen }: Subscription,
  applied: readonly number[],
  processes: ReadonlyMap<string, Process<typeof TYPES>>,
): void {
  let lengthMin = lengthBefore;
  for (const value of values) {
    assert(String(value) === String(applied.slice(0, value.length)), `subscriptions: ${id} has never had ${value}`);
    assert(value.length >= lengthMin, `subscriptions: a value of ${id} was stale or repeated`);
    lengthMin = value.length + 1;
  }
  const isListening = isOpen && processes.get(process.node.name) === process && process.node.isRunning;
  assert(!isListening || values.at(-1)?.length === applied.length, `subscriptions: the last value of ${id} is missing`);
}

/** A faulty store, which applies the commits of former owners. */
function withoutGenerationCheck(fleet: Fleet): ActorStore {
  const newStore = (): ActorStore =>
    new MemoryBackend({ clock: { monotonic: () => fleet.world.nowMs, wall: () => 0 } } as never).actors;
  const [fences, rows] = [newStore(), newStore()];
  let generation = 0;
  const commit = async (group: string, each: ActorCommit): Promise<boolean> => {
    const [isCurrent] = await fences.claim(group, [each]);
    if (isCurrent && !(await fences.commit(group, [each]))[0]) return false;
    const unchecked = { ...each, generation: ++generation, sequence: 1 };
    void rows.claim(group, [unchecked]);
    return (await rows.commit(group, [unchecked]))[0]!;
  };
  return {
    claim: (...args) => fences.claim(...args),
    load: (...args) => rows.load(...args),
    due: (...args) => rows.due(...args),
    keys: (...args) => rows.keys(...args),
    commit: (group, commits) => Promise.all(commits.map((each) => commit(group, each))),
  };
}

/** Rejects if a guarantee is violated. Returns the number of confirmed calls. */
export async function actorsUnderFaults(seed: bigint, bug?: Bug): Promise<number> {
  const fleet = new Fleet(seed);
  if (bug === 'no-generation-check') fleet.store = withoutGenerationCheck(fleet);
  const scenario = new Scenario(fleet, bug);
  try {
    await scenario.run();
  } catch (cause) {
    throw new Error(`actorsUnderFaults(${seed}n): ${(cause as Error).message}`, { cause });
  }
  return scenario.calls.filter(({ outcome }) => outcome === 'confirmed').length;
}
