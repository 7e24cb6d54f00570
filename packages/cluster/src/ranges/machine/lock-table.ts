import { overlaps, type Span } from '../protocol/spans.ts';
import { type AttemptId, type Mutation, nameOf } from '../protocol/transactions.ts';

/** A prepared part of a transaction. It has shared locks on `reads` and exclusive locks on `writes`. */
export interface Lock {
  readonly id: AttemptId;
  readonly anchor: string;
  /** The range's safe time when the part was prepared. The transaction can only commit after it. */
  readonly lockedAt: number;
  readonly reads: readonly Span[];
  /** Only `set`, `set-versionstamped` and `delete`. The results of the other kinds are computed when preparing. */
  readonly writes: readonly Mutation[];
}

/** Finds locks by span. Single keys, the usual case, take one lookup. */
class SpanIndex {
  readonly #byKey = new Map<string, Lock[]>();
  readonly #wide = new Map<Span, Lock>();

  add(span: Span, lock: Lock): void {
    if (span.end !== '') return void this.#wide.set(span, lock);
    const holders = this.#byKey.get(span.start);
    if (holders === undefined) this.#byKey.set(span.start, [lock]);
    else holders.push(lock);
  }

  delete(span: Span, lock: Lock): void {
    if (span.end !== '') return void this.#wide.delete(span);
    const holders = this.#byKey.get(span.start)!;
    if (holders.length === 1) this.#byKey.delete(span.start);
    else holders.splice(holders.indexOf(lock), 1);
  }

  find(span: Span, matches: (lock: Lock) => boolean): Lock | undefined {
    if (this.#wide.size > 0)
      for (const [held, lock] of this.#wide) if (overlaps(held, span) && matches(lock)) return lock;
    if (span.end === '') return this.#byKey.get(span.start)?.find(matches);
    for (const [key, holders] of this.#byKey) {
      const found = span.start <= key && key < span.end ? holders.find(matches) : undefined;
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

const ANY = (): boolean => true;

/** The locks of one range. They are replicated, and never move to another range. */
export class LockTable {
  readonly #locks = new Map<string, Lock>();
  readonly #readers = new SpanIndex();
  readonly #writers = new SpanIndex();

  get size(): number {
    return this.#locks.size;
  }

  all(): Iterable<Lock> {
    return this.#locks.values();
  }

  of(id: AttemptId): Lock | undefined {
    return this.#locks.get(nameOf(id));
  }

  add(lock: Lock): void {
    this.#locks.set(nameOf(lock.id), lock);
    for (const span of lock.reads) this.#readers.add(span, lock);
    for (const span of lock.writes) this.#writers.add(span, lock);
  }

  delete(lock: Lock): void {
    this.#locks.delete(nameOf(lock.id));
    for (const span of lock.reads) this.#readers.delete(span, lock);
    for (const span of lock.writes) this.#writers.delete(span, lock);
  }

  /** A lock that may write within the span. */
  writerOf(span: Span, matches: (lock: Lock) => boolean = ANY): Lock | undefined {
    return this.#locks.size === 0 ? undefined : this.#writers.find(span, matches);
  }

  /** A lock that forbids writing within the span. */
  holderOf(span: Span): Lock | undefined {
    return this.#locks.size === 0 ? undefined : (this.#writers.find(span, ANY) ?? this.#readers.find(span, ANY));
  }
}
