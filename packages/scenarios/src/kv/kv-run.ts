/**
 * One simulation of the transactional key-value store, derived from one seed. Clients run transactions and an operator
 * splits, merges and moves ranges, under faults. The healed cluster must then serve reads and finish all that it began.
 */

import type { Client } from '@quorate/cluster/client';
import type { ReplicaSummary } from '@quorate/cluster/ranges';
import type { Env } from '@quorate/env';
import { LostDataError } from '@quorate/patterns/consensus/raft';
import { drawProfile, type FaultFamily, Nemesis, type Profile, planFaults, worldOptions } from '@quorate/sim/nemesis';
import { World } from '@quorate/sim/world';
import { withCompounds } from '../core/compound-faults.ts';
import { nodeNames } from '../core/core-cluster.ts';
import { type Violation, Violations } from '../core/violations.ts';
import { DiskRollback } from './disk-rollback.ts';
import { KvCluster } from './kv-cluster.ts';
import { attempt, type KvOutcomes, KvWorkload, sleep } from './kv-workload.ts';
import { drawKvShape, type KvShape } from './shape.ts';

/** How long the healed cluster has to finish its calls, and then its background work. */
const RECOVERY_MS = 30_000;
const POLL_MS = 200;
/** With commit wait, each clock starts off by up to this much, within its stated bound. */
const CLOCK_OFFSET_MS = 15;
/** Errors that may end a process: failures of its disk, the network or the cluster. Any other error is a bug. */
const EXPECTED_ERRORS = ['StorageError', 'DiskError', 'NetError', 'CoreError', 'ProcessEnded'];
/** The world also marks every log message, which would drown these. */
const MARKS = new Set(['split', 'merge', 'drain', 'snapshot received', 'range rolled back', 'rollback noticed']);

/** Options of {@link KvRun}. */
export interface KvSeedOptions {
  /** Determines the whole run. */
  readonly seed: string;
  /** With four or more, replicas also move between nodes. */
  readonly nodes: number;
  /** The kinds of fault from which the seed chooses. With commit wait, clocks do not jump. */
  readonly families: readonly FaultFamily[];
  /** Length of the fault phase in simulated seconds. */
  readonly seconds: number;
  /** Where timestamps come from. */
  readonly timestamps: 'oracle' | 'commit-wait';
  /** Overrides for settings that are otherwise derived from the seed. */
  readonly shape?: Partial<KvShape> | undefined;
  /** Receives the nodes' log messages. */
  readonly onLog?: ((line: string) => void) | undefined;
}

/** The result of {@link KvRun.run}. */
export interface KvSeedResult {
  /** The seed of the run. */
  readonly seed: string;
  /** A hash of everything that happened, as 16 hex digits. */
  readonly digest: string;
  /** The simulated duration. */
  readonly simulatedMs: number;
  /** The number of simulated events. */
  readonly events: number;
  /** Number of injected faults by kind. */
  readonly injected: ReadonlyMap<string, number>;
  /** How often the run reached each named situation, such as `split`. */
  readonly marks: ReadonlyMap<string, number>;
  /** The number of transactions by outcome. */
  readonly transactions: KvOutcomes;
  /** The failed checks. */
  readonly violations: readonly Violation[];
}

/** One run of `quorate sim kv`. */
export class KvRun {
  readonly #options: KvSeedOptions;
  readonly #profile: Profile;
  readonly #world: World;
  readonly #violations: Violations;
  readonly #cluster: KvCluster;
  readonly #workload: KvWorkload;
  #rollback: DiskRollback | undefined;

  /** Prepares the run. */
  constructor(options: KvSeedOptions) {
    const { seed, nodes, seconds, timestamps, onLog } = options;
    const shape = { ...drawKvShape(seed), ...options.shape };
    const families = options.families.filter((family) => family !== 'clock' || timestamps === 'oracle');
    this.#options = options;
    this.#profile = drawProfile({ seed, nodes: nodeNames(nodes), durationMs: seconds * 1000, families });
    const world = new World({
      ...worldOptions(this.#profile),
      trace: 'off',
      onProcessError: ({ node, error }) => {
        this.#ended(node, error);
        return 'exit';
      },
      onLog: ({ timeMs, node, message, fields }) => {
        if (fields?.['chunks'] !== undefined) world.mark('snapshot received');
        onLog?.(`${timeMs.toFixed(1)} ${node} ${message} ${JSON.stringify(fields ?? {})}`);
      },
    });
    this.#world = world;
    this.#violations = new Violations(() => world.nowMs);
    const offsets = world.stream('clock offsets');
    for (const [i, name] of this.#profile.nodes.entries()) {
      world.node(name).clock.setDriftPpm(this.#profile.driftPpm[i]!);
      world.node(name).clock.jump(offsets.between(-CLOCK_OFFSET_MS, CLOCK_OFFSET_MS));
    }
    this.#cluster = new KvCluster(world, {
      ...shape,
      nodes,
      timestamps,
      onFatal: (name, reason) => this.#ended(name, reason),
    });
    this.#workload = new KvWorkload(world, this.#cluster, shape, this.#violations);
  }

  /** Runs to the end. */
  async run(): Promise<KvSeedResult> {
    const [world, workload, violations] = [this.#world, this.#workload, this.#violations];
    const auditor = world.node('auditor');
    auditor.start(() => {});
    await world.settle(auditor.call((env) => workload.splitInitially(env)));
    workload.start();
    const nemesis = this.#makeNemesis();
    await world.run({ until: () => violations.any, forMs: this.#options.seconds * 1000 });
    workload.end();
    this.#rollback?.end();
    nemesis.heal();
    await world.run({ until: () => workload.isIdle || violations.any, forMs: RECOVERY_MS });
    if (!violations.any && !workload.isIdle)
      violations.report('liveness', 'a call has not returned, although the faults have ended');
    if (!violations.any)
      await world.settle(
        auditor.call((env) => this.#audit(env)),
        5 * RECOVERY_MS,
      );
    workload.checkHistories();
    const { seed, digest, nowMs: simulatedMs, events } = world;
    const marks = new Map([...world.marks].filter(([name]) => MARKS.has(name)));
    return {
      seed,
      digest,
      simulatedMs,
      events,
      marks,
      injected: nemesis.injected,
      transactions: workload.outcomes,
      violations: violations.found,
    };
  }

  /** One node may lose data, once, and only while every replica could vote: a group survives the loss of a minority. */
  #makeNemesis(): Nemesis {
    const cluster = this.#cluster;
    let hasLostData = false;
    const mayLoseData = (): boolean => {
      if (hasLostData || !cluster.isHealthy) return false;
      hasLostData = true;
      return true;
    };
    const faults = withCompounds(this.#profile, planFaults(this.#profile), ['operator']);
    this.#rollback = new DiskRollback(this.#world, cluster, faults, mayLoseData);
    return new Nemesis(this.#world, {
      nodes: cluster.names,
      faults: faults.filter(({ kind }) => kind !== 'old-disk'),
      // Faults that begin together must hit the same leader.
      leader: () => cluster.leaders[Math.floor(this.#world.nowMs) % cluster.leaders.length],
      mayForget: mayLoseData,
      mayFlip: (path) => (path.includes('/log/') || path.includes('/snapshots/')) && mayLoseData(),
    });
  }

  async #audit(env: Env): Promise<void> {
    await using client = await this.#cluster.connect(env, 0);
    await this.#eventually(env, 'liveness', () => this.#unfinishedWork(client));
    await this.#eventually(env, 'liveness', () => this.#workload.readFinally(client.kv()));
    await this.#eventually(env, 'replicas-agree', async () => this.#disagreement());
  }

  /** Reports a violation unless `problem` resolves with undefined in time. */
  async #eventually(env: Env, check: string, problem: () => Promise<string | undefined>): Promise<void> {
    for (const until = this.#world.nowMs + RECOVERY_MS; !this.#violations.any; await sleep(env, POLL_MS)) {
      const found = await problem();
      if (found === undefined) return;
      if (this.#world.nowMs > until) this.#violations.report(check, `long after the faults have ended, ${found}`);
    }
  }

  get #replicas(): readonly ReplicaSummary[] {
    return [...this.#cluster.running.values()].flatMap((node) => node.ranges.replicas());
  }

  async #unfinishedWork(client: Client): Promise<string | undefined> {
    const status = await attempt(client.ranges.status());
    if (status === undefined) return 'the directory does not respond';
    for (const { id, leader, lagging, activity } of status.ranges) {
      if (leader === undefined) return `range ${id} has no leader`;
      if (lagging.length > 0) return `range ${id} lags on ${lagging.join(', ')}`;
      if (activity !== 'idle') return `range ${id} is still ${activity}`;
    }
    const busy = this.#replicas.find(({ locks, decisions }) => locks + decisions > 0);
    return busy && `range ${busy.range} has an unfinished transaction`;
  }

  #disagreement(): string | undefined {
    const replicas = this.#replicas;
    const odd = replicas.find(({ range, keys, sizeBytes }) =>
      replicas.some((other) => other.range === range && (other.keys !== keys || other.sizeBytes !== sizeBytes)),
    );
    return odd && `the replicas of range ${odd.range} differ in their keys or size`;
  }

  #ended(name: string, error: unknown): void {
    let reason = error instanceof Error ? error : new Error(String(error));
    while (reason.cause instanceof Error) reason = reason.cause;
    if (reason instanceof LostDataError && this.#rollback?.rewound.has(name) === true)
      return this.#world.mark('rollback noticed');
    const isNode = this.#profile.nodes.includes(name);
    if (!isNode || !EXPECTED_ERRORS.includes(reason.name))
      this.#violations.report('no-crash', `${name} crashed with ${reason.stack}`);
  }
}
