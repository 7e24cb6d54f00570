import { ILLEGAL, type Model } from './model.ts';
import type { Operation } from './operation.ts';

/** Maximum size of the transition cache (4 MiB). For states beyond it, every step calls the model. */
const TABLE_ENTRIES_MAX = 1 << 20;
/** Estimated memory per state, excluding its identity. */
const STATE_BYTES = 128;
const UNSEEN = 0;
const REFUSED = -1;

/**
 * Runs a model over one part of a history. States are interned as small integers and transitions are cached, so a
 * repeated transition is an array lookup.
 */
export class Machine<Input, Output, State> {
  /** Estimated memory used by the interned states. */
  bytes = 0;
  readonly initial: number;
  readonly #model: Model<Input, Output, State>;
  readonly #operations: readonly Operation<Input, Output>[];
  readonly #states: State[] = [];
  readonly #ids = new Map<string | number, number>();
  /** One row per state and one column per operation, holding the next state plus 1, `REFUSED` or `UNSEEN`. */
  #table: Int32Array;
  readonly #rowsMax: number;

  readonly #reads: Uint8Array;

  constructor(model: Model<Input, Output, State>, operations: readonly Operation<Input, Output>[]) {
    this.#model = model;
    this.#operations = operations;
    this.#rowsMax = Math.floor(TABLE_ENTRIES_MAX / Math.max(1, operations.length));
    this.#table = new Int32Array(Math.min(this.#rowsMax, 8) * operations.length);
    this.#reads = Uint8Array.from(operations, ({ input, output }) => Number(model.isRead?.(input, output) === true));
    this.initial = this.#intern(model.initial);
  }

  /** Returns the state after applying `operation` to `state`, or −1 if the model rejects it. */
  step(state: number, operation: number): number {
    if (state >= this.#rowsMax) return this.#ask(state, operation);
    const at = state * this.#operations.length + operation;
    if (at >= this.#table.length) this.#grow();
    const seen = this.#table[at] as number;
    if (seen !== UNSEEN) return seen === REFUSED ? -1 : seen - 1;
    const next = this.#ask(state, operation);
    this.#table[at] = next === -1 ? REFUSED : next + 1;
    return next;
  }

  isRead(operation: number): boolean {
    return this.#reads[operation] === 1;
  }

  describe(state: number): string {
    return this.#model.describeState(this.#states[state] as State);
  }

  #ask(state: number, operation: number): number {
    const { input, output } = this.#operations[operation] as Operation<Input, Output>;
    const next = this.#model.step(this.#states[state] as State, input, output);
    return next === ILLEGAL ? -1 : this.#intern(next as State);
  }

  #intern(state: State): number {
    const identity = this.#model.identity(state);
    const known = this.#ids.get(identity);
    if (known !== undefined) return known;
    const id = this.#states.length;
    this.#states.push(state);
    this.#ids.set(identity, id);
    this.bytes += STATE_BYTES + (typeof identity === 'string' ? 2 * identity.length : 0);
    return id;
  }

  #grow(): void {
    const rows = Math.min(
      this.#rowsMax,
      Math.max(this.#states.length, (2 * this.#table.length) / this.#operations.length),
    );
    const table = new Int32Array(rows * this.#operations.length);
    table.set(this.#table);
    this.#table = table;
  }
}
