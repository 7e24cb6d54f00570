/**
 * One run: a cluster, clients and faults, all from one seed. First safety, while faults last; then everything is healed and the cluster
 * must elect, serve and converge within a bound (the two phases of TigerBeetle's simulator); then everything is read once more.
 */
import { drawProfile, type Fault, Nemesis, type Profile, planFaults, worldOptions } from '@quorate/sim/nemesis';
import { World } from '@quorate/sim/world';
import { checkLinearizability } from './checks/linearizability.ts';
import { RaftWitness } from './checks/raft-witness.ts';
import { withCompounds } from './compound-faults.ts';
import { CoreCluster, nodeNames } from './core-cluster.ts';
import { Forgetting } from './forgetting.ts';
import { type Intervention, Interventions } from './intervention.ts';
import { Liveness } from './liveness.ts';
import { Pace } from './pace.ts';
import { aimedShape } from './scenario.ts';
import type { SeedOptions, SeedResult } from './seed-options.ts';
import { clientNames, drawShape, type Shape } from './shape.ts';
import { Violations } from './violations.ts';
import { RunWatch } from './watch/run-watch.ts';
import { Workload } from './workload/workload.ts';

/** What the seed has drawn: the network, the disks, the clocks, and the faults' families. */
export function profileOf({ seed, nodes, families, seconds, scenario }: SeedOptions): Profile {
  const drawn = drawProfile({ seed, nodes: nodeNames(nodes), durationMs: seconds * 1000, families });
  return { ...drawn, ...scenario?.profile };
}

/**
 * A run that can be driven: `advanceTo` lets it go on, and `finish` to its end. What happens follows from the options alone, and not from how far it was let go
 * at a time, nor from whether anybody looks.
 *
 *     const run = new CoreRun({ seed: '7', nodes: 3, families: [], seconds: 10 });
 *     await run.advanceTo(3000);
 *     run.intervene({ atMs: 3000, kind: 'kill', node: run.leader ?? 'n1' });
 *     await run.advanceTo(5000);
 */
export class CoreRun {
  readonly #options: SeedOptions;
  readonly #world: World;
  readonly #violations: Violations;
  readonly #witness: RaftWitness;
  readonly #cluster: CoreCluster;
  readonly #workload: Workload;
  readonly #planned: readonly Fault[];
  /** What is left of them. */
  readonly #faults: readonly Fault[];
  readonly #watch: RunWatch | undefined;
  readonly #pace: Pace;
  #story: Promise<SeedResult> | undefined;
  #isOver = false;

  constructor(options: SeedOptions) {
    const profile = profileOf(options);
    const shape = aimedShape(drawShape(options.seed, options.nodes), options.scenario ?? {});
    const { onObservation, withoutFaults = [] } = options;
    this.#options = options;
    this.#planned = options.faults ?? withCompounds(profile, planFaults(profile), clientNames(shape));
    this.#faults = this.#planned.filter((_, place) => !withoutFaults.includes(place));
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
    this.#pace = new Pace(world, new Interventions(world), options.interventions ?? []);
  }

  /** Simulated time since the run began. */
  get nowMs(): number {
    return Math.max(this.#world.nowMs, this.#isOver ? 0 : this.#pace.allowedMs);
  }

  /** Sixteen hex digits that stand for everything that has happened so far. */
  get digest(): string {
    return this.#world.digest;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Of several that believe to lead: the one of the highest term. */
  get leader(): string | undefined {
    return this.#cluster.leader;
  }

  /** Lets everything happen that happens by that instant, or until the run is over. One call at a time. */
  async advanceTo(atMs: number): Promise<void> {
    if (!(atMs >= this.#pace.allowedMs))
      throw new RangeError(`the run stands at ${this.#pace.allowedMs} ms and cannot go back to ${atMs}: begin another`);
    if (this.#isOver) return;
    const stands = this.#pace.allow(atMs);
    this.#story ??= this.#tell();
    await Promise.race([stands, this.#story]);
  }

  /** Lets it come to its end. */
  async finish(): Promise<SeedResult> {
    await this.advanceTo(Number.POSITIVE_INFINITY);
    return this.#story!;
  }

  /** Does that to a node when its time comes, which must not have passed. After the phase of faults everything is healed, and nobody intervenes. */
  intervene(intervention: Intervention): void {
    const { atMs } = intervention;
    if (!(atMs >= this.#pace.allowedMs))
      throw new RangeError(`the run stands at ${this.#pace.allowedMs} ms: begin another to intervene at ${atMs}`);
    this.#pace.add(intervention);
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

  async #tell(): Promise<SeedResult> {
    this.#cluster.start();
    this.#workload.start();
    const nemesis = this.#makeNemesis();
    await this.#pace.run({ until: () => this.#violations.any, forMs: this.#options.seconds * 1000 });
    this.#pace.leaveAlone();
    this.#workload.end();
    nemesis.heal();
    this.#watch?.healed();
    await this.#recover();
    this.#writeTrace();
    this.#isOver = true;
    return this.#result(nemesis);
  }

  #makeNemesis(): Nemesis {
    const forgetting = new Forgetting(this.#cluster, this.#witness);
    const sparesMajority = this.#options.scenario?.sparesMajority ?? true;
    const watch = this.#watch;
    return new Nemesis(this.#world, {
      nodes: this.#cluster.machines,
      faults: this.#faults,
      leader: () => this.#cluster.leader,
      mayForget: (name, what) => forgetting.mayForget(name, what),
      // Those whose loss the node can repair; a lost identity is for its operator.
      mayFlip: (path, name) =>
        (path.includes('/log/') || path.includes('/snapshots/')) && (!sparesMajority || forgetting.mayHarm(name)),
      onFault: watch && ((fault, phase) => watch.struck(fault, phase, this.#planned.indexOf(fault))),
    });
  }

  async #recover(): Promise<void> {
    const [world, pace, violations] = [this.#world, this.#pace, this.#violations];
    const liveness = new Liveness(world, this.#cluster, this.#workload, this.#witness, violations, (forMs) =>
      pace.run({ forMs }),
    );
    if (!violations.any) await liveness.run();
    if (!violations.any) this.#workload.judge();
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
