/**
 * The record `outbox-attempts/NAME`, which tells the next relay how often the pending messages have failed. Only a
 * failure causes a write. Deliveries do not depend on the record, so no method rejects.
 */
import type { NumberedMessage } from '../../ports/outbox-store.ts';
import type { RecordStore } from '../../ports/record-store.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

/** A message is identified by its position and id, so `redrive()` gives it a fresh count. */
type Count = readonly [position: number, id: string, attempts: number];
type Message = Pick<NumberedMessage, 'position' | 'id'>;

/** As many messages as a relay holds at once. Beyond that, the counts that changed longest ago are dropped. */
const COUNTS_MAX = 5000;
/** The pause after a write, so that the failures of an outage share their writes. */
const PAUSE_MS = 1000;
const TIMEOUT_MS = 2000;

export class FailedAttempts<Tx> {
  /** Whether `load` has been called. */
  isLoaded = false;
  readonly #context: Context<Tx>;
  readonly #records: RecordStore;
  readonly #key: string;
  readonly #lease: LockHandle<Tx>;
  readonly #counts = new Map<number, Count>();
  readonly #flushing = new AbortController();
  #revision = 0n;
  #isChanged = false;
  #writing: Promise<void> | undefined;

  constructor(context: Context<Tx>, outbox: string, lease: LockHandle<Tx>) {
    this.#context = context;
    this.#records = withTimeouts(context.env, context.backend.records, TIMEOUT_MS);
    this.#key = `outbox-attempts/${outbox}`;
    this.#lease = lease;
  }

  /** Reads the counts of earlier relays. Those of messages before `oldest` are obsolete. */
  async load(oldest: Message): Promise<void> {
    this.isLoaded = true;
    try {
      const stored = await this.#records.get(this.#key);
      if (stored === undefined) return;
      this.#revision = stored.revision;
      const counts: readonly Count[] = JSON.parse(new TextDecoder().decode(stored.value));
      for (const count of counts) if (count[0] >= oldest.position) this.#counts.set(count[0], count);
      if (this.#counts.size < counts.length) this.#changed();
    } catch {
      // The messages get their attempts again, which is better than holding up all deliveries.
    }
  }

  of({ position, id }: Message): number {
    const count = this.#counts.get(position);
    return count?.[1] === id ? count[2] : 0;
  }

  set(message: Message, attempts: number): void {
    if (attempts <= this.of(message)) return;
    this.#counts.delete(message.position);
    this.#counts.set(message.position, [message.position, message.id, attempts]);
    if (this.#counts.size > COUNTS_MAX) this.#counts.delete(this.#counts.keys().next().value!);
    this.#changed();
  }

  /** Removes the count of a message that was delivered or dead-lettered. */
  forget(position: number): void {
    if (this.#counts.delete(position)) this.#changed();
  }

  /** Writes the remaining changes without a pause, because the relay stops. */
  async flush(): Promise<void> {
    this.#flushing.abort();
    await this.#writing;
  }

  #changed(): void {
    this.#isChanged = true;
    this.#writing ??= this.#writeChanges();
  }

  async #writeChanges(): Promise<void> {
    const { signal } = this.#flushing;
    // Let the failures of the same tick join the first write.
    await undefined;
    while (this.#isChanged && !this.#lease.hasEnded) {
      const isLast = signal.aborted;
      this.#isChanged = false;
      // Only the lease holder writes, so a conflict means that the revision was unknown. The response has the right
      // one.
      const isStored = await this.#put()
        .then((stored) => stored || this.#put())
        .catch(() => false);
      if (!isStored && !isLast) this.#isChanged = true;
      await sleepUnlessAborted(this.#context.env, PAUSE_MS, signal);
    }
    this.#writing = undefined;
  }

  async #put(): Promise<boolean> {
    const counts = [...this.#counts.values()];
    const value = counts.length === 0 ? undefined : new TextEncoder().encode(JSON.stringify(counts));
    const { stored, revision } = await this.#records.put(this.#key, value, this.#revision, this.#lease);
    this.#revision = revision;
    return stored;
  }
}
