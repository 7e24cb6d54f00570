/**
 * Checks what must happen after all faults are healed, each within a limit of simulated time: pending calls complete,
 * the nodes converge under one leader, all data is readable, abandoned leases expire, and watchers receive all events.
 */
import type { World } from '@quorate/sim/world';
import { checkState, divergence } from './checks/convergence.ts';
import type { RaftWitness } from './checks/raft-witness.ts';
import type { CoreCluster } from './core-cluster.ts';
import type { Violations } from './violations.ts';
import type { Workload } from './workload/workload.ts';

/** The time limit for each condition. It covers the longest call timeout plus one or two elections. */
const BOUND_MS = 20_000;

export class Liveness {
  readonly #world: World;
  readonly #cluster: CoreCluster;
  readonly #workload: Workload;
  readonly #witness: RaftWitness;
  readonly #violations: Violations;
  readonly #pass: (forMs: number) => Promise<unknown>;

  /** `pass` advances simulated time, like `world.run`. */
  constructor(
    world: World,
    cluster: CoreCluster,
    workload: Workload,
    witness: RaftWitness,
    violations: Violations,
    pass: (forMs: number) => Promise<unknown> = (forMs) => world.run({ forMs }),
  ) {
    this.#pass = pass;
    this.#world = world;
    this.#cluster = cluster;
    this.#workload = workload;
    this.#witness = witness;
    this.#violations = violations;
  }

  async run(): Promise<void> {
    const workload = this.#workload;
    await this.#until('pending calls complete', () => this.#busy());
    await this.#until('the nodes converge', () => this.#divergence());
    await this.#until('all data is read', () => (workload.readEverything() ? undefined : 'the read has not succeeded'));
    await this.#until('abandoned leases expire', () => workload.unexpiredLeases());
    await this.#until('the nodes converge again', () => this.#divergence());
    await this.#until('watchers receive all events', () => workload.outstanding());
    // A member may have joined meanwhile. Members that join after this point are not checked.
    await this.#until('the nodes converge at the end', () => this.#divergence());
    const members = this.#cluster.members ?? [];
    workload.closeObservers();
    if (!this.#violations.any) await this.#sameState(members);
  }

  #busy(): string | undefined {
    const { busy } = this.#workload;
    return busy === 0 ? undefined : `${busy} actors are still waiting`;
  }

  #divergence(): string | undefined {
    const { members, running } = this.#cluster;
    return members === undefined ? 'there is no leader' : divergence(running, members, this.#witness.commitIndex);
  }

  /** Waits until `unmet` returns undefined. On timeout, reports a violation with the reason that it returns. */
  async #until(what: string, unmet: () => string | undefined): Promise<void> {
    if (this.#violations.any) return;
    const until = this.#world.nowMs + BOUND_MS;
    while (this.#world.nowMs < until && !this.#violations.any && unmet() !== undefined) {
      await this.#pass(50);
    }
    const missing = this.#violations.any ? undefined : unmet();
    if (missing === undefined) return;
    this.#violations.report(
      'liveness',
      `expected within ${BOUND_MS / 1000} s after the last fault: ${what}; but ${missing}`,
    );
  }

  async #sameState(members: readonly string[]): Promise<void> {
    const { reference } = this.#workload;
    const hashes = new Map<string, string>();
    for (const name of members) {
      const node = this.#cluster.running.get(name);
      if (node === undefined) continue;
      const { hash, compactRevision } = await this.#world.settle(
        this.#world.node(name).call(() => checkState(name, node, reference, this.#violations)),
      );
      hashes.set(name, `${hash} since revision ${compactRevision}`);
    }
    if (new Set(hashes.values()).size <= 1) return;
    const shown = [...hashes].map(([name, hash]) => `${name}: ${hash}`).join(', ');
    this.#violations.report('convergence', `the state hashes differ: ${shown}`);
  }
}
