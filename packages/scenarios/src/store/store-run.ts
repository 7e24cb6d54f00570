/**
 * Processes that share data, under faults, from one seed. While faults last everybody reads and writes; then all is healed, and all must have the same, with everything that was
 * acknowledged.
 */
import type { DataNode } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { SeededStream } from '@quorate/sim/random';
import { type Violation, Violations } from '../core/violations.ts';
import { Chatter } from './chatter.ts';
import { STORE_FAULTS, type StoreFault } from './faults.ts';
import { Judge } from './judge.ts';
import type { Keeping } from './keeping.ts';
import { KeptByAll } from './kept-by-all.ts';
import { KeptBySome } from './kept-by-some.ts';
import { Ledger } from './ledger.ts';
import { OneHistory } from './one-history.ts';
import { Participant, whileAway } from './participant.ts';
import { valuePlaces } from './places.ts';
import { Processes } from './processes.ts';
import { Session } from './session.ts';
import { Strikes } from './strikes.ts';
import { Traveller } from './traveller.ts';

export interface StoreSeedOptions {
  readonly seed: string;
  readonly nodes: number;
  /** Simulated time with faults. */
  readonly seconds: number;
  /** Whether processes have a data directory. Default: as the seed says. */
  readonly onDisk?: boolean | undefined;
  /** How many processes keep each key. Default: all. */
  readonly replicas?: number | undefined;
  /** With `replicas`: whether others take the place of those that cannot be reached. */
  readonly sloppy?: boolean | undefined;
  /** With `replicas` from 2 on: three nodes of a consistent core, which have faults too, commit who keeps what. */
  readonly core?: boolean | undefined;
  /** Default: all. */
  readonly faults?: readonly StoreFault[] | undefined;
}

export interface StoreSeedResult {
  readonly seed: string;
  readonly digest: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly violations: readonly Violation[];
  readonly faults: ReadonlyMap<string, number>;
  readonly writes: number;
  /** That were made with the token of a session, and answered. */
  readonly sessionReads: number;
}

const LOOK_MS = 1000;
const SPEAK_CHANCE = 0.1;
/** Within which connections that were lost are made again. */
const CONNECTED_MS = 10_000;
/** With `replicas`, a write of a process that has just started may be under way for so long, and come between two who read. */
const CALL_MS = 10_000;
/** After this what is in memory is on the disk, too. */
const WRITTEN_MS = 1000;
/** Until others take the place of a process that is away. */
const REPLACE_MS = 15_000;

export class StoreRun {
  readonly #options: StoreSeedOptions;
  readonly #random: SeededStream;
  readonly #processes: Processes;
  readonly #violations: Violations;
  readonly #ledger: Ledger;
  readonly #judge: Judge;
  readonly #keeping: Keeping;
  readonly #strikes: Strikes;
  readonly #traveller: Traveller;
  readonly #history: OneHistory | undefined;
  readonly #participants: Map<string, Participant> = new Map();
  readonly #chatters: Map<string, Chatter> = new Map();
  #starts = 0;
  /** Nobody writes, so that all may get to have the same. */
  #isQuiet = false;
  #isHealing = false;

  constructor(options: StoreSeedOptions) {
    const { seed, nodes, replicas, sloppy = false, faults = STORE_FAULTS } = options;
    this.#options = options;
    const processes = new Processes({
      seed,
      onDisk: options.onDisk,
      haveSlowDisks: faults.includes('slow-disk'),
      haveCore: options.core === true,
      compareMs: replicas === undefined ? 1000 : 3000,
      replaceMs: REPLACE_MS,
      main: (name, node, env) => this.#live(name, node, env),
    });
    const nowMs = (): number => processes.world.nowMs;
    this.#processes = processes;
    this.#random = processes.world.stream('scenario');
    this.#violations = new Violations(nowMs);
    this.#history = options.core === true ? new OneHistory(this.#violations) : undefined;
    this.#ledger = new Ledger(nowMs, replicas !== undefined);
    this.#judge = new Judge(this.#ledger, this.#violations);
    this.#keeping =
      replicas === undefined
        ? new KeptByAll(processes, this.#ledger)
        : new KeptBySome(processes, this.#ledger, replicas, sloppy);
    for (let i = 0; i < nodes; i++) processes.add();
    const shared = { processes, keeping: this.#keeping, ledger: this.#ledger, random: this.#random };
    this.#strikes = new Strikes({ ...shared, faults });
    const random = processes.world.stream('traveller');
    this.#traveller = new Traveller({ stores: this.#keeping.options, random, violations: this.#violations, nowMs });
  }

  async run(): Promise<StoreSeedResult> {
    const { seconds, seed } = this.#options;
    const { world, names, core } = this.#processes;
    if (core !== undefined) {
      core.heal();
      await world.run({ forMs: 3000 });
      this.#strikes.divide();
    }
    for (const name of names) this.#processes.start(name);
    await world.run({ forMs: 3000 });
    const endMs = world.nowMs + seconds * 1000;
    while (world.nowMs < endMs && !this.#violations.any) {
      this.#isQuiet = this.#random.chance(0.3);
      await world.run({ forMs: this.#random.between(50, this.#random.chance(0.2) ? 10_000 : 2000) });
      await this.#lookWhetherSettled();
      this.#strikes.strike();
    }
    if (!this.#violations.any) await this.#heal();
    const { digest, nowMs, events } = world;
    const { found: violations } = this.#violations;
    const { written: writes } = this.#ledger;
    const { reads: sessionReads } = this.#traveller;
    return { seed, digest, simulatedMs: nowMs, events, violations, faults: this.#strikes.struck, writes, sessionReads };
  }

  /** What a process does from its start on. */
  #live(name: string, node: DataNode, env: Env): void {
    const [keeping, ledger, violations] = [this.#keeping, this.#ledger, this.#violations];
    const session = new Session({ who: name, ledger, violations, outlivesLosses: keeping.sessionLosses });
    const shared = { keeping, ledger, judge: this.#judge, random: this.#random };
    const participant = new Participant({ ...shared, name, node, session });
    this.#participants.set(name, participant);
    void node.fatal.then(() => this.#strikes.end(name, 'kill', 1000));
    void node.presence('all').join(name);
    // Who uses it keeps a part of it.
    node.store('names', keeping.options);
    this.#history?.watch(name, node);
    const random = env.random.stream('workload');
    this.#starts += 1;
    const chatter = new Chatter(`${name} (start ${this.#starts})`, node, this.#random, violations);
    this.#chatters.set(name, chatter);
    const later = (): void => {
      env.timers.at(Instant.add(env.clock.monotonic(), 5 + random.below(300)), () => {
        if (this.#isHealing || !this.#processes.names.has(name)) return;
        if (!this.#isQuiet) {
          participant.act();
          if (this.#random.chance(SPEAK_CHANCE)) chatter.speak();
          this.#traveller.visit(name, node).catch(whileAway);
        }
        later();
      });
    };
    later();
  }

  /** Whether all have the same; then nothing can be lost with one of them. */
  async #lookWhetherSettled(): Promise<void> {
    if (!this.#keeping.isSettled()) return;
    const { running, onDisk, world } = this.#processes;
    if (onDisk) {
      const before = [...running.values()];
      this.#isQuiet = true;
      await world.run({ forMs: WRITTEN_MS });
      if (before.some((node) => ![...running.values()].includes(node)) || !this.#keeping.isSettled()) return;
    }
    this.#keeping.settled();
  }

  async #heal(): Promise<void> {
    this.#isHealing = true;
    this.#ledger.lieInWait = undefined;
    const { world } = this.#processes;
    this.#processes.heal();
    const { healedMs } = this.#keeping;
    const untilMs = world.nowMs + healedMs;
    await world.run({ forMs: LOOK_MS });
    this.#tie();
    if (this.#options.replicas !== undefined) await world.run({ forMs: CALL_MS });
    do await world.run({ forMs: LOOK_MS });
    while (!this.#keeping.isSettled() && world.nowMs < untilMs);
    if (!this.#keeping.isSettled())
      return this.#violations.report('convergence', `after ${healedMs} ms without faults they differ`);
    await this.#judgeAll();
    await this.#judgeChannel();
  }

  async #judgeChannel(): Promise<void> {
    const { world, running } = this.#processes;
    await world.run({ forMs: CONNECTED_MS });
    const all = [...running.keys()].map((name) => ({ name, chatter: this.#chatters.get(name)! }));
    for (const { name, chatter } of all) void world.node(name).call(() => chatter.speak());
    await world.run({ forMs: LOOK_MS });
    for (const listener of all) for (const { chatter } of all) listener.chatter.expectLastOf(chatter);
  }

  /** Two set the same at once, and their clocks show the same. */
  #tie(): void {
    const { running, world } = this.#processes;
    const place = this.#random.pick(valuePlaces(this.#keeping.options).filter(({ isAll }) => !isAll));
    for (const name of [...running.keys()].slice(0, 2)) {
      world.node(name).clock.heal();
      void world.node(name).call(() => this.#participants.get(name)!.tie(place));
    }
  }

  async #judgeAll(): Promise<void> {
    const { world, running, names } = this.#processes;
    const all = [...names].sort().join();
    let before: readonly string[] | undefined;
    for (const [name, node] of running) {
      const participant = this.#participants.get(name)!;
      const look = (): Promise<string[]> => participant.lookAtAll(({ fate }) => fate === 'kept');
      const seen = await world.settle(world.node(name).call(look));
      before ??= seen;
      const other = before.find((each, at) => each !== seen[at]);
      if (other !== undefined)
        this.#violations.report('agreement', `${name} reads ${seen[before.indexOf(other)]}, and another ${other}`);
      const present = (await node.presence('all').list()).map(({ id }) => id);
      if (present.join() !== all)
        this.#violations.report('presence', `${name} sees ${present.join(', ') || 'nobody'}: there are ${all}`);
    }
  }
}
