/**
 * The write-ahead log of a store. All changes of one event-loop iteration form one log entry. Entries that arrive while
 * the disk is busy go into the next write, which gives group commit without a timer.
 */
import type { Env } from '@quorate/env';
import type { ByteWriter, Instant } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import type { LogStore } from '../../storage/index.ts';
import { beginPart, type Content, type Write } from './content.ts';

/** The average overhead of an entry in the log. It is more if the entry is written alone, and less in a group. */
const ENTRY_OVERHEAD_BYTES = 100;

/** The changes of one event-loop iteration, and the callers that wait for them to become durable. */
interface PendingEntry {
  readonly index: number;
  readonly since: Instant;
  readonly writer: ByteWriter;
  waiting: PromiseWithResolvers<void> | undefined;
}

export class Journal {
  readonly #env: Pick<Env, 'tasks' | 'clock'>;
  readonly #log: LogStore;
  readonly #content: Content;
  #pending: PendingEntry | undefined;
  /** The entries that are being written, oldest first. */
  readonly #inFlight: PendingEntry[] = [];
  #lastIndex: number;
  #durableIndex: number;
  #writtenBytes = 0;
  #failure: CoreError | undefined;

  /** `lastIndex` is the index of this content's last entry. */
  constructor(env: Pick<Env, 'tasks' | 'clock'>, log: LogStore, content: Content, lastIndex: number) {
    this.#env = env;
    this.#log = log;
    this.#content = content;
    this.#lastIndex = lastIndex;
    this.#durableIndex = lastIndex;
    void log.failed.then((reason) => this.#fail(reason));
  }

  /**
   * The index of the last entry that was started. A snapshot of the memory taken now includes it and all earlier ones.
   */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** The approximate number of bytes written since the process started. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** How long the oldest pending change has been waiting for the disk. */
  get waitingMs(): number {
    const [oldest] = this.#inFlight;
    return oldest === undefined ? 0 : this.#env.clock.monotonic() - oldest.since;
  }

  keep(write: Write): void {
    if (this.#failure !== undefined) return;
    this.#pending ??= this.#begin();
    write(this.#pending.writer);
  }

  /**
   * Resolves when all writes so far are durable, or returns undefined if they already are. Rejects if the disk has
   * failed.
   */
  written(): Promise<void> | undefined {
    const pending = this.#pending ?? this.#inFlight.at(-1);
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (pending === undefined) return undefined;
    pending.waiting ??= Promise.withResolvers<void>();
    return pending.waiting.promise;
  }

  /** Passes the current entry to the log. */
  flush(): void {
    const pending = this.#pending;
    this.#pending = undefined;
    if (pending === undefined || this.#failure !== undefined) return;
    const data = pending.writer.take();
    this.#writtenBytes += data.length + ENTRY_OVERHEAD_BYTES;
    this.#inFlight.push(pending);
    const entries = [{ kind: 'data', index: pending.index, term: 1, data } as const];
    this.#log.persist([{ group: this.#content.group, entries, state: undefined, commit: this.#durableIndex }], () => {
      this.#durableIndex = pending.index;
      this.#inFlight.shift()!.waiting?.resolve();
    });
  }

  #begin(): PendingEntry {
    this.#lastIndex += 1;
    this.#env.tasks.defer(() => this.flush());
    return {
      index: this.#lastIndex,
      since: this.#env.clock.monotonic(),
      writer: beginPart(),
      waiting: undefined,
    };
  }

  #fail(cause: Error): void {
    const message = `the disk has failed, and nothing more is written to it: ${cause.message}`;
    this.#failure = new CoreError('unavailable', message, { outcome: 'unknown', cause });
    const entries = [...this.#inFlight.splice(0), ...(this.#pending === undefined ? [] : [this.#pending])];
    for (const { waiting } of entries) waiting?.reject(this.#failure);
  }
}
