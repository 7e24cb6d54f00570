/**
 * Where the sagas of one name are stored. Everything is below `saga/NAME/`:
 *
 * - `log/ID`: the journal. It is deleted when the saga ends.
 * - `open/SLOT/ID`: the saga is unfinished, and belongs to the holder of the lease `saga/NAME/SLOT`.
 * - `stuck/ID`: an index of stuck sagas. The journal is authoritative.
 * - `ended/ID`: the result, kept for `keepMs`.
 * - `expiry/TIME/ID`: schedules the deletion of a result that the backend does not expire itself.
 */
export class SagaKeys {
  readonly #prefix: string;
  readonly openPrefix: string;
  readonly expiryPrefix: string;

  constructor(name: string) {
    this.#prefix = `saga/${name}/`;
    this.openPrefix = `${this.#prefix}open/`;
    this.expiryPrefix = `${this.#prefix}expiry/`;
  }

  lease(slot: number): string {
    return `${this.#prefix}${slot}`;
  }

  log(id: string): string {
    return `${this.#prefix}log/${id}`;
  }

  open(slot: number, id: string): string {
    return `${this.openPrefix}${slot}/${id}`;
  }

  stuck(id: string): string {
    return `${this.#prefix}stuck/${id}`;
  }

  ended(id: string): string {
    return `${this.#prefix}ended/${id}`;
  }
}

/** Splits the part of a key that follows `openPrefix` or `expiryPrefix`. An id may contain slashes. */
export function numberAndId(suffix: string): readonly [number: number, id: string] {
  const [number = '', ...id] = suffix.split('/');
  return [Number(number), id.join('/')];
}
