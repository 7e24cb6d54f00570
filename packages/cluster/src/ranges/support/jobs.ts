/** Runs background work. An exception stops the node, because it means a damaged disk or a broken invariant. */
export type Spawn = (work: Promise<unknown>) => void;

/** Background jobs, of which only one per name runs at a time. */
export class Jobs<Name> {
  readonly #spawn: Spawn;
  readonly #running = new Set<Name>();

  constructor(spawn: Spawn) {
    this.#spawn = spawn;
  }

  isRunning(name: Name): boolean {
    return this.#running.has(name);
  }

  /** Does nothing if the job is running. */
  start(name: Name, run: () => Promise<unknown>): void {
    if (this.#running.has(name)) return;
    this.#running.add(name);
    this.#spawn(run().then(() => this.#running.delete(name)));
  }
}
