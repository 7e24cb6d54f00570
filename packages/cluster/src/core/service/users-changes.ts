import type { CoreMachine } from '../machine/index.ts';

/** Tells listeners when users or roles have changed. Every watch has one, so other entries must not reach them. */
export class UsersChanges {
  readonly #machine: CoreMachine;
  readonly #listeners: Set<() => void> = new Set();
  #edition: object | undefined;

  constructor(machine: CoreMachine) {
    this.#machine = machine;
  }

  listen(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Call this after entries have been applied. */
  check(): void {
    const { edition } = this.#machine.users;
    if (edition === this.#edition) return;
    this.#edition = edition;
    for (const listener of [...this.#listeners]) listener();
  }
}
