/** The number of names that one cleanup scans. A cleanup is due whenever a tenth as many have been added. */
export const SCAN_NAMES = 1000;
/** The same for rate limits, which may have thousands of rows per name. */
export const SCAN_LIMITS = 100;

/**
 * A name that has not been used for this long may be deleted. Early builds do not know the token floor and rely on the
 * clock alone, so this is also how far the clock may step back while they run.
 */
export const UNUSED_MS = 3_600_000;

/**
 * Deletes unused names as new ones are added, because names that are used only once would fill the table. A lease's
 * tokens must keep increasing if its name returns. So the backend stores a floor from which new names start, which is
 * never below a deleted token.
 */
export class UnusedNames {
  readonly #remove: (after: string) => Promise<string | undefined>;
  readonly #every: number;
  #added = 0;
  #isDue = false;
  #isTidying = false;
  #cursor: string | undefined;

  /**
   * `remove` scans the names after the given one. It returns the last that it saw, or undefined at the end of the
   * table.
   */
  constructor(remove: (after: string) => Promise<string | undefined>, scanSize: number = SCAN_NAMES) {
    this.#remove = remove;
    this.#every = scanSize / 10;
  }

  /** Whether `tidy` has anything to do. */
  get isDue(): boolean {
    return this.#isDue;
  }

  added(name: string): void {
    this.#added += 1;
    // This makes each process start its scan at a different name.
    this.#cursor ??= name;
    if (this.#added % this.#every === 1) this.#isDue = true;
  }

  /** For names that are never released. The cleanup runs in the background. */
  addedNow(name: string): void {
    this.added(name);
    void this.tidy();
  }

  /**
   * Runs a cleanup if one is due. Call it off the critical path, such as after a release, because the client may have
   * only one connection. Failures are left for the next cleanup.
   */
  async tidy(): Promise<void> {
    if (!this.#isDue || this.#isTidying) return;
    [this.#isDue, this.#isTidying] = [false, true];
    const removeAfter = (name: string): Promise<string | undefined> => this.#remove(name).catch(() => '');
    const from = this.#cursor ?? '';
    // Wrap around immediately. Names may only ascend, as dates do, and the process may exit before its next cleanup.
    this.#cursor = (await removeAfter(from)) ?? (from === '' ? undefined : await removeAfter('')) ?? '';
    this.#isTidying = false;
  }
}
