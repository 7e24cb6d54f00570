/**
 * One simulation run, with cluster, clients and faults all derived from one seed. As in TigerBeetle's simulator, it has
 * a safety phase with faults, and a liveness phase in which the healed cluster must elect a leader, serve requests and
 * converge within a time limit. Finally all data is read once more.
 */
import { drawProfile, type Fault, Nemesis, type Profile, planFaults, worldOptions } from '@quorate/sim/nemesis';
import { World } from '@quorate/sim/world';
import { checkLinearizability } from './checks/linearizability.ts';
import { RaftWitness } from './checks/raft-witness.ts';
import { withCompounds } from './compound-faults.ts';
import { CoreCluster, nodeNames } from './core-cluster.ts';
import { DiskDamagePolicy } from './disk-damage-policy.ts';
import { type Intervention, Interventions } from './intervention.ts';
import { Liveness } from './liveness.ts';
import { RunStepper } from './run-stepper.ts';
import { aimedShape } from './scenario.ts';
import type { SeedOptions, SeedResult } from './seed-options.ts';
import { clientNames, drawShape, type Shape } from './shape.ts';
import { Violations } from './violations.ts';
import { RunWatch } from './watch/run-watch.ts';
import { Workload } from './workload/workload.ts';

/** Returns the profile that the seed determines: network, disks, clocks and fault families. */
export function profileOf({ seed, nodes, families, seconds, scenario }: SeedOptions): Profile {
  const drawn = drawProfile({ seed, nodes: nodeNames(nodes), durationMs: seconds * 1000, families });
  return { ...drawn, ...scenario?.profile };
}

/**
 * A run that can be stepped with `advanceTo` or completed with `finish`. The result depends only on the options, not on
 * the step sizes or on whether the run is observed.
 *
 * @example
 * const run = new CoreRun({ seed: '7', nodes: 3, families: [], seconds: 10 });
 * await run.advanceTo(3000);
 * run.intervene({ atMs: 3000, kind: 'kill', node: run.leader ?? 'n1' });
 * await run.advanceTo(5000);
 */
export class CoreRun {
  readonly #options: SeedOptions;
  readonly #world: World;
  readonly #violations: Violations;
  readonly #witness: RaftWitness;
  readonly #cluster: CoreCluster;
  readonly #workload: Workload;
  readonly #planned: readonly Fault[];
  /** The planned faults, minus those in `withoutFaults`. */
  readonly #faults: readonly Fault[];
  readonly #watch: RunWatch | undefined;
  readonly #stepper: RunStepper;
  #completion: Promise<SeedResult> | undefined;
  #isOver = false;

  constructor(options: SeedOptions) {
    const profile = profileOf(options);
    const shape = aimedShape(drawShape(options.seed, options.nodes), options.scenario ?? {});
    const { onObservation, withoutFaults = [] } = options;
    this.#options = options;
    this.#planned = options.faults ?? withCompounds(profile, planFaults(profile), clientNames(shape));
    this.#faults = this.#planned.filter((_, index) => !withoutFaults.includes(index));
    this.#watch = onObservation === undefined ? undefined : new RunWatch(() => this.#world.nowMs, onObservation);
    const world = this.#makeWorld(profile);
    this.#world = world;
    this.#violations = new Violations(
      () => world.nowMs,
      (violation) => this.#watch?.violated(violation),
    );
    this.#witness = new RaftWitness(this.#violations, {
      committed: (entry) => {
        if (entry.kind === 'data') this.#workload.reference.apply(entry.data);
      },
      mark: (name) => world.mark(name),
    });
    this.#cluster = new CoreCluster(world, shape, this.#witness, this.#violations, (name) => {
      const create = this.#witness.kernelsOf(name);
      return this.#watch?.kernelsOf(name, create) ?? create;
    });
    this.#workload = this.#makeWorkload(shape, profile);
    this.#stepper = new RunStepper(world, new Interventions(world), options.interventions ?? []);
  }

  /** Simulated time since the run began. */
  get nowMs(): number {
    return Math.max(this.#world.nowMs, this.#isOver ? 0 : this.#stepper.allowedMs);
  }

  /** A hash of everything that has happened so far, as 16 hex digits. */
  get digest(): string {
    return this.#world.digest;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The current leader. If several nodes claim to be leader, this is the one with the highest term. */
  get leader(): string | undefined {
    return this.#cluster.leader;
  }

  /** Runs until simulated time `atMs` or the end of the run. Calls must not overlap. */
  async advanceTo(atMs: number): Promise<void> {
    if (!(atMs >= this.#stepper.allowedMs))
      throw new RangeError(
        `the run is at ${this.#stepper.allowedMs} ms and cannot go back to ${atMs}: start a new run`,
      );
    if (this.#isOver) return;
    const paused = this.#stepper.allow(atMs);
    this.#completion ??= this.#execute();
    await Promise.race([paused, this.#completion]);
  }

  /** Runs to the end and returns the result. */
  async finish(): Promise<SeedResult> {
    await this.advanceTo(Number.POSITIVE_INFINITY);
    return this.#completion!;
  }

  /** Schedules an intervention. Throws `RangeError` if its time has passed. It is ignored after the fault phase. */
  intervene(intervention: Intervention): void {
    const { atMs } = intervention;
    if (!(atMs >= this.#stepper.allowedMs))
      throw new RangeError(`the run is at ${this.#stepper.allowedMs} ms: start a new run to intervene at ${atMs}`);
    this.#stepper.add(intervention);
  }

  #makeWorld(profile: Profile): World {
    const { onTrace } = this.#options;
    const world = new World({
      ...worldOptions(profile),
      ...this.#options.world,
      trace: onTrace === undefined ? 'off' : 'full',
      onObservation: this.#watch && ((observation) => this.#watch?.observed(observation)),
      onProcessError: (failure) => {
        this.#cluster.ended(failure.node, failure.error);
        return 'exit';
      },
      onLog: ({ fields }) => {
        // Only the log entry for a received snapshot has this field.
        if (Number(fields?.['chunks']) > 1) {
          world.mark('snapshot of several chunks received');
        }
      },
    });
    for (const [i, ppm] of profile.driftPpm.entries()) world.node(profile.nodes[i]!).clock.setDriftPpm(ppm);
    return world;
  }

  #makeWorkload(shape: Shape, { damageable }: Profile): Workload {
    const watch = this.#watch;
    return new Workload({
      world: this.#world,
      shape,
      cluster: this.#cluster,
      violations: this.#violations,
      damageable,
      onCall: watch && ((recorded) => watch.called(recorded)),
    });
  }

  async #execute(): Promise<SeedResult> {
    this.#cluster.start();
    this.#workload.start();
    const nemesis = this.#makeNemesis();
    await this.#stepper.run({ until: () => this.#violations.any, forMs: this.#options.seconds * 1000 });
    this.#stepper.clearInterventions();
    this.#workload.end();
    nemesis.heal();
    this.#watch?.healed();
    await this.#recover();
    this.#writeTrace();
    this.#isOver = true;
    return this.#result(nemesis);
  }

  #makeNemesis(): Nemesis {
    const damagePolicy = new DiskDamagePolicy(this.#cluster, this.#witness);
    const sparesMajority = this.#options.scenario?.sparesMajority ?? true;
    const watch = this.#watch;
    return new Nemesis(this.#world, {
      nodes: this.#cluster.machines,
      faults: this.#faults,
      leader: () => this.#cluster.leader,
      mayForget: (name, what) => damagePolicy.mayForget(name, what),
      // Corrupt only files that the node can repair itself. A lost identity file needs an operator.
      mayFlip: (path, name) =>
        (path.includes('/log/') || path.includes('/snapshots/')) && (!sparesMajority || damagePolicy.mayDamage(name)),
      onFault: watch && ((fault, phase) => watch.faultChanged(fault, phase, this.#planned.indexOf(fault))),
    });
  }

  async #recover(): Promise<void> {
    const [world, stepper, violations] = [this.#world, this.#stepper, this.#violations];
    const liveness = new Liveness(world, this.#cluster, this.#workload, this.#witness, violations, (forMs) =>
      stepper.run({ forMs }),
    );
    if (!violations.any) await liveness.run();
    if (!violations.any) this.#workload.checkHistory();
    if (!violations.any) checkLinearizability(this.#workload.operations.all, this.#workload.reference, violations);
  }

  #writeTrace(): void {
    const { onTrace } = this.#options;
    if (onTrace === undefined) return;
    onTrace(this.#world.trace.format());
    for (const line of this.#workload.transcript()) onTrace(line);
  }

  #result(nemesis: Nemesis): SeedResult {
    const world = this.#world;
    return {
      seed: world.seed,
      digest: world.digest,
      simulatedMs: world.nowMs,
      events: world.events,
      entries: this.#witness.commitIndex,
      faults: this.#faults,
      injected: nemesis.injected,
      marks: world.marks,
      operations: this.#workload.operations.counts,
      violations: this.#violations.found,
    };
  }
}
