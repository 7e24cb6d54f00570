/** The user's actions in the CRDT simulation. Together with the seed, they determine the run. */

export const ACTS = ['add', 'paint', 'read', 'kill', 'start', 'pause', 'resume', 'cut', 'mend'] as const;

export interface Act {
  /** Simulated time, a multiple of `STEP_MS`. */
  readonly atMs: number;
  /**
   * `add` puts `value` into the cart, `paint` sets the colour to `value`, and `read` reads both.
   *
   * `cut` moves the process to the isolated side of the partition, where it can still reach other isolated processes.
   * `mend` moves it back. `start` restarts a process or adds a new one.
   */
  readonly kind: (typeof ACTS)[number];
  readonly node: string;
  readonly value?: string | undefined;
}

/** The items that the page adds to the cart, in order. */
export const GOODS: readonly string[] = ['bread', 'tea', 'milk', 'eggs', 'jam', 'rice', 'salt', 'soap'];
export const COLOURS: readonly string[] = ['blue', 'red', 'green', 'black', 'white', 'pink'];

export const isWrite = ({ kind }: Act): boolean => kind === 'add' || kind === 'paint';
