/**
 * One simulation run of the replicated stores, derived from one seed. All processes read and write under faults. Then
 * the faults are healed, and the processes must converge on a state that includes every acknowledged write.
 * Finally the cluster goes through a deployment under load, and must converge again.
 */
import type { DataNode } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { SeededStream } from '@quorate/sim/random';
import { type Violation, Violations } from '../core/violations.ts';
import { Deployments } from './deployments.ts';
import { FaultInjector } from './fault-injector.ts';
import { DEPLOYMENTS, DISK_FAULTS, STORE_FAULTS, type StoreFault } from './faults.ts';
import { FullReplication } from './full-replication.ts';
import { ignoreUnavailable, Participant } from './participant.ts';
import { PartitionedReplication } from './partitioned-replication.ts';
import { PlacementCheck } from './placement-check.ts';
import { Processes } from './processes.ts';
import { PubSubCheck } from './pub-sub-check.ts';
import { ReadCheck } from './read-check.ts';
import type { ReplicationModel } from './replication-model.ts';
import { RoamingClient } from './roaming-client.ts';
import { Session } from './session.ts';
import { valueSlots } from './value-slots.ts';
import { WriteHistory } from './write-history.ts';

export interface StoreSeedOptions {
  readonly seed: string;
  readonly nodes: number;
  /** Length of the fault phase in simulated seconds. */
  readonly seconds: number;
  /** Whether the processes have a data directory. Default: derived from the seed. */
  readonly onDisk?: boolean | undefined;
  /** Number of replicas of each key. Default: every process stores every key. */
  readonly replicas?: number | undefined;
  /** With `replicas`: whether other processes stand in for unreachable replicas (sloppy quorum). */
  readonly sloppy?: boolean | undefined;
  /**
   * Adds a three-node consistent core that commits partition ownership and is also subject to faults. Requires
   * `replicas` of 2 or more.
   */
  readonly core?: boolean | undefined;
  /** The faults to inject. Default: all. */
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
  /** Number of successful reads made with a session token. */
  readonly sessionReads: number;
}

const POLL_MS = 1000;
const PUBLISH_CHANCE = 0.1;
/** Time within which lost connections are re-established. */
const RECONNECT_MS = 10_000;
/**
 * How long a write to a partitioned store can stay in flight. The run waits this long before its final reads, so that
 * no write takes effect between them.
 */
const WRITE_DURATION_MAX_MS = 10_000;
/** Time within which data in memory reaches the disk. */
const FLUSH_MS = 1000;
/** Time without convergence after which the simulated operator accepts the loss of unavailable data. */
const OPERATOR_MS = 60_000;
/** Time after which an unreachable process is replaced as an owner. */
const REPLACE_MS = 15_000;

/** Simulates the replicated stores under faults for one seed. Call `run` to execute it. */
export class StoreRun {
  readonly #options: StoreSeedOptions;
  readonly #random: SeededStream;
  readonly #processes: Processes;
  readonly #violations: Violations;
  readonly #writeHistory: WriteHistory;
  readonly #readCheck: ReadCheck;
  readonly #model: ReplicationModel;
  readonly #injector: FaultInjector;
  readonly #roamingClient: RoamingClient;
  readonly #placementCheck: PlacementCheck | undefined;
  readonly #participants: Map<string, Participant> = new Map();
  readonly #pubSubChecks: Map<string, PubSubCheck> = new Map();
  #starts = 0;
  /** While true, no process writes, so that they can converge. */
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
      main: (name, node, env) => this.#startWorkload(name, node, env),
    });
    const nowMs = (): number => processes.world.nowMs;
    this.#processes = processes;
    this.#random = processes.world.stream('scenario');
    this.#violations = new Violations(nowMs);
    this.#placementCheck = options.core === true ? new PlacementCheck(this.#violations) : undefined;
    this.#writeHistory = new WriteHistory(nowMs, replicas !== undefined);
    this.#readCheck = new ReadCheck(this.#writeHistory, this.#violations);
    this.#model =
      replicas === undefined
        ? new FullReplication(processes, this.#writeHistory)
        : new PartitionedReplication(processes, this.#writeHistory, replicas, sloppy);
    for (let i = 0; i < nodes; i++) processes.add();
    const shared = { processes, model: this.#model, writeHistory: this.#writeHistory, random: this.#random };
    this.#injector = new FaultInjector({ ...shared, faults });
    const random = processes.world.stream('traveller');
    this.#roamingClient = new RoamingClient({
      stores: this.#model.options,
      random,
      violations: this.#violations,
      nowMs,
    });
  }

  async run(): Promise<StoreSeedResult> {
    const { seconds, seed } = this.#options;
    const { world, names, core } = this.#processes;
    if (core !== undefined) {
      core.heal();
      await world.run({ forMs: 3000 });
      this.#injector.divide();
    }
    for (const name of names) this.#processes.start(name);
    await world.run({ forMs: 3000 });
    const endMs = world.nowMs + seconds * 1000;
    while (world.nowMs < endMs && !this.#violations.any) {
      this.#isQuiet = this.#random.chance(0.3);
      await world.run({ forMs: this.#random.between(50, this.#random.chance(0.2) ? 10_000 : 2000) });
      await this.#checkSettled();
      this.#injector.inject();
    }
    if (!this.#violations.any) await this.#heal();
    if (!this.#violations.any) await this.#deploy();
    const { digest, nowMs, events } = world;
    const { found: violations } = this.#violations;
    const { written: writes } = this.#writeHistory;
    const { reads: sessionReads } = this.#roamingClient;
    return {
      seed,
      digest,
      simulatedMs: nowMs,
      events,
      violations,
      faults: this.#injector.injected,
      writes,
      sessionReads,
    };
  }

  /** Starts the workload of a process. */
  #startWorkload(name: string, node: DataNode, env: Env): void {
    const [model, writeHistory, violations] = [this.#model, this.#writeHistory, this.#violations];
    const session = new Session({ reader: name, writeHistory, violations, outlivesLosses: model.sessionLosses });
    const shared = { model, writeHistory, readCheck: this.#readCheck, random: this.#random };
    const participant = new Participant({ ...shared, name, node, session });
    this.#participants.set(name, participant);
    void node.fatal.then(() => this.#injector.end(name, 'kill', 1000));
    void node.presence('all').join(name);
    // Opening the store makes this process an owner of some of its partitions.
    node.store('names', model.options);
    this.#placementCheck?.watch(name, node);
    const random = env.random.stream('workload');
    this.#starts += 1;
    const pubSub = new PubSubCheck(`${name} (start ${this.#starts})`, node, this.#random, violations);
    this.#pubSubChecks.set(name, pubSub);
    const scheduleNext = (): void => {
      env.timers.at(Instant.add(env.clock.monotonic(), 5 + random.below(300)), () => {
        if (!this.#processes.names.has(name)) return;
        if (!this.#isQuiet && !this.#isHealing) {
          participant.act();
          if (this.#random.chance(PUBLISH_CHANCE)) pubSub.publishSome();
          this.#roamingClient.visit(name, node).catch(ignoreUnavailable);
        }
        scheduleNext();
      });
    };
    scheduleNext();
  }

  /** Tells the model if the processes have converged. From then on, losing one process cannot lose an earlier write. */
  async #checkSettled(): Promise<void> {
    if (!this.#model.isSettled()) return;
    const { running, onDisk, world } = this.#processes;
    if (onDisk) {
      const before = [...running.values()];
      this.#isQuiet = true;
      await world.run({ forMs: FLUSH_MS });
      if (before.some((node) => ![...running.values()].includes(node)) || !this.#model.isSettled()) return;
    }
    this.#model.settled();
  }

  /** Runs one of the selected deployments. */
  async #deploy(): Promise<void> {
    const { faults = STORE_FAULTS, replicas } = this.#options;
    const [processes, violations] = [this.#processes, this.#violations];
    const possible = DEPLOYMENTS.filter(
      (each) => faults.includes(each) && (processes.onDisk || !DISK_FAULTS.includes(each)),
    );
    if (possible.length === 0) return;
    const random = processes.world.stream('deployments');
    const deployment = random.pick(possible);
    this.#injector.injected.set(deployment, 1);
    [this.#isHealing, this.#isQuiet] = [false, false];
    await new Deployments({ processes, violations, random, replicas }).run(deployment);
    if (!violations.any) await this.#heal();
  }

  /** Acts as the operator. Data may be unavailable in a healed cluster only if a fault has destroyed some. */
  async #acceptLoss(): Promise<void> {
    const { running, world } = this.#processes;
    for (const [name, node] of running) {
      const { addresses, wasIncomplete } = await world.settle(world.node(name).call(() => node.acceptLoss()));
      if (addresses.length === 0 && !wasIncomplete) continue;
      if (this.#writeHistory.losses === 0)
        this.#violations.report('availability', `${name} waits for an operator, although no fault destroyed data`);
      this.#injector.injected.set('accepted loss', 1);
      return;
    }
  }

  async #heal(): Promise<void> {
    this.#isHealing = true;
    this.#writeHistory.onAcknowledged = undefined;
    const { world } = this.#processes;
    this.#processes.heal();
    const { convergenceTimeoutMs } = this.#model;
    const untilMs = world.nowMs + convergenceTimeoutMs;
    await world.run({ forMs: POLL_MS });
    this.#setConcurrently();
    if (this.#options.replicas !== undefined) await world.run({ forMs: WRITE_DURATION_MAX_MS });
    const operatorAtMs = world.nowMs + OPERATOR_MS;
    do {
      if (world.nowMs >= operatorAtMs) await this.#acceptLoss();
      await world.run({ forMs: POLL_MS });
    } while (!this.#model.isSettled() && world.nowMs < untilMs);
    if (!this.#model.isSettled())
      return this.#violations.report(
        'convergence',
        `the processes have not converged after ${convergenceTimeoutMs} ms without faults`,
      );
    await this.#checkFinalReads();
    await this.#checkPubSub();
  }

  async #checkPubSub(): Promise<void> {
    const { world, running } = this.#processes;
    await world.run({ forMs: RECONNECT_MS });
    const all = [...running.keys()].map((name) => ({ name, pubSub: this.#pubSubChecks.get(name)! }));
    for (const { name, pubSub } of all) void world.node(name).call(() => pubSub.publishSome());
    await world.run({ forMs: POLL_MS });
    for (const listener of all) for (const { pubSub } of all) listener.pubSub.expectLastOf(pubSub);
  }

  /** Makes two processes set the same key concurrently, with identical clocks. */
  #setConcurrently(): void {
    const { running, world } = this.#processes;
    const location = this.#random.pick(
      valueSlots(this.#model.options).filter(({ returnsConcurrent }) => !returnsConcurrent),
    );
    for (const name of [...running.keys()].slice(0, 2)) {
      world.node(name).clock.heal();
      void world.node(name).call(() => this.#participants.get(name)!.setConcurrently(location));
    }
  }

  async #checkFinalReads(): Promise<void> {
    const { world, running, names } = this.#processes;
    const all = [...names].sort().join();
    let before: readonly string[] | undefined;
    for (const [name, node] of running) {
      const participant = this.#participants.get(name)!;
      const readAll = (): Promise<string[]> => participant.readAll(({ outcome }) => outcome === 'acknowledged');
      const seen = await world.settle(world.node(name).call(readAll));
      before ??= seen;
      const other = before.find((each, at) => each !== seen[at]);
      if (other !== undefined)
        this.#violations.report(
          'agreement',
          `${name} reads ${seen[before.indexOf(other)]}, but another process reads ${other}`,
        );
      const present = (await node.presence('all').list()).map(({ id }) => id);
      if (present.join() !== all)
        this.#violations.report(
          'presence',
          `${name} sees ${present.join(', ') || 'no process'} as present, expected ${all}`,
        );
    }
  }
}
