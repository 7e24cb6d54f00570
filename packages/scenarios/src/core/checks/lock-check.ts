/**
 * Checks locks and fencing (Kleppmann, "How to do distributed locking", 2016). A client that acquires the lock must be
 * first in the queue at that moment, and guarded writes must be applied in fencing token order.
 */
import type { ReferenceStore } from '../oracle/reference-store.ts';
import type { Violations } from '../violations.ts';

export class LockCheck {
  readonly #prefix: string;
  readonly #reference: ReferenceStore;
  readonly #violations: Violations;
  /** The fencing token of each guarded write, keyed by the write's unique number (its mark). */
  readonly #tokens = new Map<number, number>();
  #highest = 0;

  constructor(lock: string, reference: ReferenceStore, violations: Violations) {
    this.#prefix = `${lock}/`;
    this.#reference = reference;
    this.#violations = violations;
  }

  acquired(client: string, token: number): void {
    const queue = this.#reference.history.range(this.#prefix, `${this.#prefix.slice(0, -1)}0`);
    const ahead = queue.find(({ createRevision }) => createRevision < token);
    if (ahead === undefined) return;
    this.#violations.report(
      'lock',
      `${client} acquired the lock with token ${token}, but ${ahead.key} is ahead of it in the queue`,
    );
  }

  writes(mark: number, token: number): void {
    this.#tokens.set(mark, token);
  }

  /** Checks the token order of all successful guarded writes. Call it at the end of the run. */
  checkTokenOrder(): void {
    for (const { now } of this.#reference.history.changesBetween(0, this.#reference.revision, 'guarded', undefined)) {
      const token = this.#tokens.get(Number(now?.value.slice(1)));
      if (token === undefined) continue;
      if (token < this.#highest) {
        const what = `${now?.value} was written with token ${token} after a write with token ${this.#highest}`;
        this.#violations.report('fencing', what);
        return;
      }
      this.#highest = token;
    }
  }
}
