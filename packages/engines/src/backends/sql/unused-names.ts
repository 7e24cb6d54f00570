/** How many are looked at, one after another in their order, each time that a tenth as many have been added. */
export const LOOK_AT = 1000;
/** Of limits, which may have thousands of rows each. */
export const LIMITS_LOOK_AT = 100;

/** A name that nobody has taken for so long may go. Releases that do not know of the floor go by the clock alone: so far it may be set back while they run. */
export const UNUSED_MS = 3_600_000;

/**
 * Names that are used once would fill a table: whoever adds one has others removed that nobody wants any more. The tokens of leases must go on growing should they come
 * again: so an engine keeps a floor, from which new names begin, that is never below a token that it has removed.
 */
export class UnusedNames {
  readonly #remove: (after: string) => Promise<string | undefined>;
  readonly #every: number;
  #added = 0;
  #isDue = false;
  #isTidying = false;
  #isAt: string | undefined;

  /** `remove` looks at the names after that one, and gives the last it has seen; undefined when there were no more. */
  constructor(remove: (after: string) => Promise<string | undefined>, lookAt: number = LOOK_AT) {
    this.#remove = remove;
    this.#every = lookAt / 10;
  }

  added(name: string): void {
    this.#added += 1;
    // Each process begins somewhere else.
    this.#isAt ??= name;
    if (this.#added % this.#every === 1) this.#isDue = true;
  }

  /** For names that are never given back. Nobody waits for what it begins. */
  addedNow(name: string): void {
    this.added(name);
    void this.tidy();
  }

  /** To be called when nobody is in a hurry, as after a lease has been given back: a client may have only one connection. What fails is left to the next one. */
  async tidy(): Promise<void> {
    if (!this.#isDue || this.#isTidying) return;
    [this.#isDue, this.#isTidying] = [false, true];
    const removeAfter = (name: string): Promise<string | undefined> => this.#remove(name).catch(() => '');
    const from = this.#isAt ?? '';
    // Names may grow, as dates do, and a process may end before it looks a second time.
    this.#isAt = (await removeAfter(from)) ?? (from === '' ? undefined : await removeAfter('')) ?? '';
    this.#isTidying = false;
  }
}
