/**
 * One simulation of an operator, derived from one seed. It performs the manual's procedures in random order, while all
 * three stores are written and members crash. No acknowledged write may be lost, except after a backup that is
 * restored. Then it takes steps that the manual forbids, under which no member may mix two histories.
 */
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import type { SeededStream } from '@quorate/sim/random';
import { World } from '@quorate/sim/world';
import { nodeNames } from '../core/core-cluster.ts';
import { type Violation, Violations } from '../core/violations.ts';
import { CarelessOperator } from './careless-operator.ts';
import { connectTo, Load } from './load.ts';
import { OperatedCluster, type Running } from './operated-cluster.ts';
import { Operator, PROCEDURES, type Procedure, Stuck } from './operator.ts';
import { RisingNumbers } from './rising-numbers.ts';

const FOUNDERS = 3;
const RUN_MS_MAX = 3_600_000;
const BETWEEN_CRASHES_MS = { least: 200, most: 4000 };
const CRASH_RETRY_MS = 60;
const OUTAGE_MS = { least: 50, most: 2000 };

/** Options of {@link OperationsRun}. */
export interface OperationsSeedOptions {
  /** Determines the whole run. */
  readonly seed: string;
  /** The number of procedures to perform before the forbidden steps. */
  readonly steps: number;
  /** The procedures to choose from. Default: all. */
  readonly procedures?: readonly Procedure[] | undefined;
  /** Receives the nodes' log messages, and the operator's steps. */
  readonly onLog?: ((line: string) => void) | undefined;
}

/** The result of {@link OperationsRun.run}. */
export interface OperationsSeedResult {
  /** The seed of the run. */
  readonly seed: string;
  /** A hash of everything that happened, as 16 hex digits. */
  readonly digest: string;
  /** The simulated duration. */
  readonly simulatedMs: number;
  /** The number of simulated events. */
  readonly events: number;
  /** The procedures that were begun, in order. */
  readonly procedures: readonly Procedure[];
  /** The steps that were then taken regardless of the manual, in order. */
  readonly carelessSteps: readonly string[];
  /** The number of members that were killed or lost power. */
  readonly crashes: number;
  /** The number of acknowledged writes. */
  readonly writes: number;
  /** The failed checks. */
  readonly violations: readonly Violation[];
}

/** One run of `quorate sim operations`. */
export class OperationsRun {
  readonly #options: OperationsSeedOptions;
  readonly #world: World;
  readonly #violations: Violations;
  readonly #random: SeededStream;
  readonly #load: Load;
  readonly #cluster: OperatedCluster;
  readonly #numbers: RisingNumbers;
  readonly #careless: CarelessOperator;
  readonly #performed: Procedure[] = [];
  #crashes = 0;
  #mayCrash = false;

  /** Prepares the run. */
  constructor(options: OperationsSeedOptions) {
    const { seed, onLog } = options;
    const world = new World({
      seed,
      trace: 'off',
      onProcessError: ({ node, error }) => {
        this.#crashed(node, error);
        return 'exit';
      },
      onLog: ({ timeMs, node, message, fields }) =>
        onLog?.(`${timeMs.toFixed(1)} ${node} ${message} ${JSON.stringify(fields ?? {})}`),
    });
    const random = world.stream('operator');
    this.#options = options;
    this.#world = world;
    this.#random = random;
    this.#violations = new Violations(() => world.nowMs);
    // Partitions cost several times as much to simulate as everything else.
    this.#load = new Load(world.stream('load'), random.chance(0.2));
    this.#cluster = new OperatedCluster(world, nodeNames(FOUNDERS), {
      hasEngine: random.chance(0.5),
      ranges: { rangeBytesMax: random.pick([8000, 1_000_000]), raft: { snapshotEntries: random.pick([20, 1000]) } },
      onStarted: (env, running) => this.#writeOn(env, running),
      onFatal: (name, reason) => this.#crashed(name, reason),
    });
    this.#cluster.isCareless = options.steps === 0;
    this.#numbers = new RisingNumbers((what) => this.#violations.report('rising-numbers', what));
    this.#careless = new CarelessOperator({
      cluster: this.#cluster,
      random: world.stream('careless'),
      violations: this.#violations,
      numbers: this.#numbers,
    });
  }

  /** Runs to the end. */
  async run(): Promise<OperationsSeedResult> {
    const [world, violations] = [this.#world, this.#violations];
    let isDone = false;
    world.node('operator').start(async (env) => {
      await this.#operate(env);
      isDone = true;
    });
    this.#crashLater(world.stream('crashes'));
    await world.run({ until: () => isDone || violations.any, forMs: RUN_MS_MAX });
    if (!isDone && !violations.any) violations.report('liveness', 'the operator has not finished');
    const { seed, digest, nowMs: simulatedMs, events } = world;
    const counts = { procedures: this.#performed, crashes: this.#crashes, writes: this.#load.writes };
    return {
      seed,
      digest,
      simulatedMs,
      events,
      ...counts,
      carelessSteps: this.#careless.steps,
      violations: violations.found,
    };
  }

  #crashed(name: string, error: unknown): void {
    this.#violations.report('no-crash', `${name} crashed with ${error instanceof Error ? error.stack : error}`);
  }

  #writeOn(env: Env, { node, data }: Running): void {
    const writing = this.#cluster.isCareless ? this.#careless.attend(env, node) : this.#load.writeOn(env, data!);
    void writing.catch((error: unknown) => this.#crashed('a writer', error));
  }

  async #operate(env: Env): Promise<void> {
    const [cluster, load, random] = [this.#cluster, this.#load, this.#random];
    const application = this.#world.node('application');
    const stopApplications = (): (() => void) => {
      application.kill();
      return () => application.start();
    };
    const operator = new Operator({ env, cluster, load, random, stopApplications });
    let check = 'liveness';
    try {
      if (this.#options.steps > 0) {
        await this.#followManual(env, operator);
        check = 'durability';
        await this.#audit(operator);
        check = 'liveness';
        application.kill();
        cluster.isCareless = true;
        for (const [name, running] of cluster.running)
          void cluster.machine(name).call(async (own) => this.#writeOn(own, running));
      }
      await this.#careless.run(env, operator);
    } catch (error) {
      if (!(error instanceof Stuck)) throw error;
      this.#violations.report(check, error.message);
    }
  }

  async #followManual(env: Env, operator: Operator): Promise<void> {
    const { steps, procedures = PROCEDURES } = this.#options;
    const [cluster, load, random] = [this.#cluster, this.#load, this.#random];
    await operator.untilAllReady();
    await operator.command('the first split', ({ ranges }) => ranges.split(['m']));
    this.#world
      .node('application')
      .start(async (own) => load.writeThrough(own, await connectTo(own, () => cluster.endpoints), this.#numbers));
    this.#mayCrash = true;
    for (let step = 0; step < steps; step++) {
      await sleep(env, random.pick([0, 0, 300, 1500]));
      const possible = procedures.filter((each) => operator.canPerform(each));
      // Some procedures need another before them, so they are preferred when they are possible.
      const procedure = random.pick([...possible, ...possible.filter((each) => /restore|drain/.test(each))]);
      this.#performed.push(procedure);
      env.log.info(procedure);
      await operator.perform(procedure);
    }
    this.#mayCrash = false;
    load.end();
    await operator.untilAllReady();
  }

  async #audit(operator: Operator): Promise<void> {
    await operator.command('reading all keys', async (client) => {
      for (const loss of await this.#load.lossesThrough(client)) this.#violations.report('durability', loss);
    });
    // The CRDT stores converge only eventually.
    for (const name of this.#cluster.names) {
      let losses: readonly string[] | undefined;
      const hasAll = async (): Promise<boolean> => {
        losses = await operator.on(name, ({ data }) => this.#load.lossesOn(data!));
        return losses?.length === 0;
      };
      await operator.until(`${name} has all CRDT data`, hasAll, 1000).catch((error: unknown) => {
        throw error instanceof Stuck && losses !== undefined ? new Stuck(`on ${name}, ${losses.join('; ')}`) : error;
      });
    }
  }

  /** The manual promises to tolerate one failure, and counts a member as failed until it is ready again. */
  #crashLater(
    random: SeededStream,
    afterMs: number = random.between(BETWEEN_CRASHES_MS.least, BETWEEN_CRASHES_MS.most),
  ): void {
    const [world, cluster] = [this.#world, this.#cluster];
    world.at(world.nowMs + afterMs, 'crash', () => {
      const isTolerated =
        this.#mayCrash && cluster.inMaintenance.size === 0 && cluster.names.every((name) => cluster.isReady(name));
      if (!isTolerated) return this.#crashLater(random, random.between(1, CRASH_RETRY_MS));
      this.#crashLater(random, random.between(BETWEEN_CRASHES_MS.least, BETWEEN_CRASHES_MS.most));
      const machine = cluster.machine(random.pick(cluster.names));
      const { name, incarnation } = machine;
      this.#crashes += 1;
      this.#options.onLog?.(`${world.nowMs.toFixed(1)} ${name} crashes`);
      if (random.chance(0.5)) machine.crash();
      else machine.kill();
      world.at(world.nowMs + random.between(OUTAGE_MS.least, OUTAGE_MS.most), 'restart', () => {
        if (machine.incarnation === incarnation) cluster.start(name);
      });
    });
  }
}
