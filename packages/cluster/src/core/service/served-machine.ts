import type { Clock, Env, Tasks } from '@quorate/env';
import type { Proposal, StateMachine } from '../../raft/types.ts';
import { CoreMachine } from '../machine/index.ts';
import type { LeaseListener } from '../machine/leases/replicated-leases.ts';
import { revisionFloorEntry } from './revision-floor.ts';

/** Connects the state machine to its Raft group, and runs its background work and listeners on this node. */
export class ServedMachine implements StateMachine {
  readonly machine: CoreMachine;
  readonly #clock: Clock;
  readonly #tasks: Tasks;
  readonly #listeners: Set<() => void> = new Set();
  #leases: LeaseListener | undefined;
  #working = false;

  /** For `sliceUnits`, see `CoreMachineOptions`. */
  constructor({ clock, tasks }: Pick<Env, 'clock' | 'tasks'>, sliceUnits?: number) {
    this.#clock = clock;
    this.#tasks = tasks;
    this.machine = new CoreMachine({
      leases: {
        granted: (id, ttlSeconds) => this.#leases?.granted(id, ttlSeconds),
        revoked: (id) => this.#leases?.revoked(id),
      },
      wake: () => this.#work(),
      sliceUnits,
    });
  }

  get appliedIndex(): number {
    return this.machine.appliedIndex;
  }

  /** Sets the listener that times the leases. */
  set leases(listener: LeaseListener) {
    this.#leases = listener;
  }

  /** Calls the listener after each turn's entries have been applied, or a snapshot has been restored. */
  onApplied(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  apply(index: number, data: Uint8Array, local: Proposal | undefined): void {
    this.machine.apply(index, data, local);
  }

  applyInSlices(index: number, data: Uint8Array, local: Proposal | undefined): Iterator<undefined, void> {
    return this.machine.applyInSlices(index, data, local);
  }

  openingEntry(): Uint8Array | undefined {
    return revisionFloorEntry(this.machine, this.#clock);
  }

  applied(index: number): void {
    this.machine.applied(index);
    for (const listener of this.#listeners) listener();
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.machine.snapshot();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.machine.restore(chunks);
    for (const listener of this.#listeners) listener();
  }

  /** Runs the machine's background work, one slice per event-loop turn so that I/O is served in between. */
  #work(): void {
    if (this.#working) return;
    this.#working = true;
    this.#tasks.defer(() => {
      this.#working = false;
      if (this.machine.work()) this.#work();
    });
  }
}
