/**
 * Three processes call a few actors while they crash, pause, restart, and lose their connections to each other and to
 * the backend. Afterwards the faults end, and the stored states and the history of calls are checked.
 */
import type { ActorCommit, ActorStore } from '@quorate/engines';
import { sleep } from '@quorate/engines/internal';
import { MemoryBackend } from '@quorate/engines/memory';
import type { RandomStream } from '@quorate/env';
import { assert, fieldOf } from '@quorate/patterns/base';
import { checkHistory, ILLEGAL, type Model, type Operation } from '@quorate/sim/check';
import { type Actors, defineActor } from '../index.ts';
import { type Fate, Fleet, LEASE_MS, type Process } from './fleet.fixture.ts';

const inbox = defineActor('inbox', {
  state: () => ({ from: {} as Record<string, number[]> }),
  calls: {
    receive(self, sender: string, call: number) {
      self.state.from[sender] = [...(self.state.from[sender] ?? []), call];
    },
  },
  reads: { all: (self) => self.state.from },
});

/** Records the numbers of its calls, and forwards each one to the inbox. */
const log = defineActor('log', {
  state: () => ({ calls: [] as number[], isAlarmSet: false, extraAlarms: 0 }),
  calls: {
    async append(self, call: number, kind: Kind) {
      if (kind === 'if-even' && self.state.calls.length % 2 === 1) return -1;
      self.state.calls.push(call);
      if (kind === 'nested') await self.call(inbox, 'main').all();
      self.send(inbox, 'main').receive(self.id, call);
      if (kind === 'throw') throw new Error('the handler has failed');
      if (!self.state.isAlarmSet) self.alarm('ring', { afterMs: 700 });
      self.state.isAlarmSet = true;
      return self.state.calls.length;
    },
  },
  reads: { length: (self) => self.state.calls.length, all: (self) => self.state },
  alarms: {
    ring(self) {
      if (!self.state.isAlarmSet) self.state.extraAlarms += 1;
      self.state.isAlarmSet = false;
    },
  },
});

const TYPES = { log, inbox };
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

/** The state is the number of applied calls. */
const MODEL: Model<Kind, number, number> = {
  name: 'log',
  initial: 0,
  step(length, kind, output) {
    const isAppended = kind !== 'read' && !(kind === 'if-even' && length % 2 === 1);
    const expected = isAppended ? length + 1 : kind === 'read' ? length : -1;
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
  readonly #random: RandomStream;
  #events = 0;
  #isFaulty = true;

  constructor(fleet: Fleet) {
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
    void process.started.then(
      () =>
        process.begin(async (actors, env) => {
          while (this.#isFaulty) {
            void this.#call(name, actors);
            await sleep(env, this.#below(300));
          }
        }),
      () => {},
    );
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

  async #call(client: string, actors: Actors<typeof TYPES>): Promise<void> {
    const [id, kind, number] = [IDS[this.#below(IDS.length)]!, KINDS[this.#below(KINDS.length)]!, this.calls.length];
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
    try {
      if (kind === 'read') call.output = await stub.length();
      else if (kind === 'keyed')
        call.output = await Promise.any([stub.append(number, kind), stub.append(number, kind)]);
      else call.output = await stub.append(number, kind);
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
    for (const [index, id] of IDS.entries()) {
      const { calls: applied, isAlarmSet, extraAlarms } = states[index]!;
      const calls = this.calls.filter((call) => call.id === id);
      for (const { number, input, output, outcome } of calls) {
        const times = applied.filter((each) => each === number).length;
        const mustApply = outcome === 'confirmed' && input !== 'read' && output !== -1;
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
    }
  }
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
    commit: (group, commits) => Promise.all(commits.map((each) => commit(group, each))),
  };
}

/** Rejects if a guarantee is violated. Returns the number of confirmed calls. */
export async function actorsUnderFaults(seed: bigint, bug?: 'no-generation-check'): Promise<number> {
  const fleet = new Fleet(seed);
  if (bug !== undefined) fleet.store = withoutGenerationCheck(fleet);
  const scenario = new Scenario(fleet);
  try {
    await scenario.run();
  } catch (cause) {
    throw new Error(`actorsUnderFaults(${seed}n): ${(cause as Error).message}`, { cause });
  }
  return scenario.calls.filter(({ outcome }) => outcome === 'confirmed').length;
}
