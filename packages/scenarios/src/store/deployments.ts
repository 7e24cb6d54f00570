/** Orderly deployments, as a process manager performs them on a healthy cluster. None of them may lose a write. */
import { reasonOf } from '@quorate/patterns/base';
import { DeploymentCheck, type DeploymentCheckOptions } from './deployment-check.ts';
import type { Deployment } from './faults.ts';

/** Kubernetes' default grace period. */
const STOP_MAX_MS = 30_000;
/** The limit when all processes stop, and none remains to receive data. */
const SHUTDOWN_MAX_MS = 10_000;
/** Partitions move one after another, each with several fsyncs, so slower disks exceed the deadlines. */
const DISK_SLOWNESS_MAX = 30;
const READY_MS = 50_000;

export class Deployments {
  readonly #options: DeploymentCheckOptions;
  readonly #check: DeploymentCheck;

  constructor(options: DeploymentCheckOptions) {
    this.#options = options;
    this.#check = new DeploymentCheck(options);
  }

  async run(deployment: Deployment): Promise<void> {
    const { processes } = this.#options;
    const old = [...processes.names];
    const machines = old.map((name) => processes.world.node(name));
    processes.disks.limitSlowness(machines, DISK_SLOWNESS_MAX);
    for (const name of old) this.#check.serving.add(name);
    await this.#check.start();
    await this.#perform(deployment, old);
    if (!this.#options.violations.any) await this.#check.finish();
    this.#check.pause();
  }

  async #perform(deployment: Deployment, old: string[]): Promise<void> {
    const { processes, random, replicas = 1 } = this.#options;
    const added = (count: number): string[] => Array.from({ length: count }, () => processes.add());
    /** How many processes can be down while a quorum remains. */
    const spare = old.length - (Math.floor(replicas / 2) + 1);
    switch (deployment) {
      case 'rolling-update': {
        // New addresses and empty disks, one or two at a time. The replacements start before or after the stop.
        const size = random.between(1, 2);
        const stopsFirst = size <= spare && random.chance(0.5);
        for (let batch = old.splice(0, size); batch.length > 0; batch = old.splice(0, size)) {
          if (stopsFirst) await this.#stop(batch, STOP_MAX_MS);
          await this.#start(added(batch.length));
          if (!stopsFirst) await this.#stop(batch, STOP_MAX_MS);
        }
        return;
      }
      case 'rolling-restart':
        for (const name of spare > 0 ? old : []) {
          await this.#stop([name], STOP_MAX_MS);
          await processes.world.run({ forMs: random.between(0, 7000) });
          await this.#start([name]);
        }
        return;
      case 'scale': {
        const more = added(2);
        await this.#start(more);
        const all = [...old, ...more];
        const surplus = [0, 1].flatMap(() => all.splice(random.below(all.length), 1));
        return this.#stop(surplus, STOP_MAX_MS);
      }
      case 'shutdown':
        this.#check.pause();
        if (random.chance(0.5)) await this.#stop(old, SHUTDOWN_MAX_MS);
        else for (const name of old) await this.#stop([name], STOP_MAX_MS);
        return this.#start(old);
    }
  }

  /** Starts processes, and waits until they are ready. */
  async #start(names: readonly string[]): Promise<void> {
    const { processes, violations } = this.#options;
    const { world, running } = processes;
    if (violations.any) return;
    for (const name of names) processes.names.add(name);
    for (const name of names) processes.start(name);
    await world.run({ until: () => names.every((name) => running.has(name)), forMs: READY_MS });
    const members = processes.names.size + (processes.core?.names.length ?? 0);
    const readiness = names.map((name) =>
      world
        .node(name)
        .call(() => running.get(name)!.ready({ members, timeoutMs: READY_MS }))
        .then(
          () => this.#check.serving.add(name),
          (error: unknown) => violations.report('readiness', `${name} does not become ready: ${reasonOf(error)}`),
        ),
    );
    await world.settle(Promise.all(readiness));
  }

  /** Stops processes concurrently. */
  async #stop(names: readonly string[], limitMs: number): Promise<void> {
    const { processes, violations } = this.#options;
    const { world } = processes;
    if (violations.any) return;
    for (const name of names) this.#check.serving.delete(name);
    const startedMs = world.nowMs;
    await world.settle(Promise.all(names.map((name) => processes.remove(name, 'leave'))));
    const tookMs = Math.round(world.nowMs - startedMs);
    if (tookMs > limitMs) violations.report('stop', `stopping ${names.join(', ')} took ${tookMs} ms`);
  }
}
