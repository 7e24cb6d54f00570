/** The end of a stream, which all live readers of a process share. It makes requests only while one of them waits. */
import { WakeableWait } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import {
  STREAM_HEADER,
  STREAM_PAGE_MAX,
  STREAM_READ_MAX_BYTES,
  type StoredStreamEvent,
} from '../../../ports/stream-store.ts';
import { backoff, type RetryOptions, retry } from '../../../runtime/async/retry.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { IDLE_POLL_MS } from '../../../runtime/async/wait-loop.ts';
import { followWakeups } from '../../../runtime/async/wakeups.ts';
import { withoutAsyncContext } from '../../../runtime/process/async-context.ts';
import type { Log } from '../storage/log.ts';
import { type Mark, Reader } from './reader.ts';

/** How a live reader survives outages. */
export const throughOutages = (env: EngineEnv, signal: AbortSignal): RetryOptions => ({
  delayMs: backoff(env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } }),
  signals: [signal],
});

export class Feed<Tx> {
  readonly #log: Log<Tx>;
  readonly #reader: Reader<Tx>;
  readonly #ended = new AbortController();
  readonly #pause: WakeableWait;
  readonly #waiting = new Set<() => void>();
  /** The latest events, for readers that are a little behind. They follow `#start`. */
  #events: StoredStreamEvent[] = [];
  #start: Mark;
  #length = 0;
  #readers = 0;
  #headerVersion = 0;
  #isAdvancing = false;
  #isWoken = true;
  #workedAt: number | undefined;

  constructor(log: Log<Tx>, start: Mark) {
    const { env } = log.context;
    const { signal } = this.#ended;
    this.#log = log;
    this.#start = start;
    this.#reader = new Reader(log, start);
    this.#pause = new WakeableWait(env);
    const open = (): AsyncIterable<unknown> => log.store.wakeups(log.name, signal);
    void withoutAsyncContext(() => followWakeups(env, { open, onWakeup: this.#wake, retryMs: IDLE_POLL_MS, signal }));
  }

  /** True once the feed has failed, or its last reader has left. */
  get hasEnded(): boolean {
    return this.#ended.signal.aborted;
  }

  /** The position of the last event that it has read. */
  get position(): number {
    return this.#start.position + this.#events.length;
  }

  /** Counts a reader until the result is disposed. */
  join(): Disposable {
    this.#readers += 1;
    return { [Symbol.dispose]: () => void (--this.#readers === 0 && this.end()) };
  }

  /**
   * Waits for events after a mark. Returns undefined if the reader has to look by itself: it is too far behind, it has
   * seen another event at its position, or the feed has failed. It then gets its own error, if there is one.
   */
  async after({ position, id }: Mark, signal: AbortSignal): Promise<readonly StoredStreamEvent[] | undefined> {
    while (position >= this.position) {
      if (this.hasEnded || signal.aborted) return undefined;
      await this.#advanced(signal);
    }
    const index = position - this.#start.position;
    if (this.hasEnded || index < 0) return undefined;
    return id === undefined || id === (this.#events[index - 1] ?? this.#start).id
      ? this.#events.slice(index)
      : undefined;
  }

  #advanced(signal: AbortSignal): Promise<void> {
    if (!this.#isAdvancing) void withoutAsyncContext(() => this.#advance());
    return new Promise((resolve) => {
      const handleEvent = (): void => {
        this.#waiting.delete(handleEvent);
        offAbort(signal, listener);
        resolve();
      };
      const listener = { handleEvent };
      this.#waiting.add(handleEvent);
      onAbort(signal, listener);
    });
  }

  async #advance(): Promise<void> {
    const { env } = this.#log.context;
    const reader = this.#reader;
    const retrying = throughOutages(env, this.#ended.signal);
    this.#isAdvancing = true;
    try {
      while (!reader.hasMore) {
        await this.#woken();
        this.#isWoken = false;
        this.#ended.signal.throwIfAborted();
        this.#headerVersion = (await retry(env, () => reader.refresh(), retrying)).header.version;
      }
      this.#keep(await retry(env, () => reader.next(), retrying));
    } catch {
      this.end();
    }
    this.#isAdvancing = false;
    for (const resolve of [...this.#waiting]) resolve();
  }

  /** Waits for a notification, or for the wait loop to find new events. */
  async #woken(): Promise<void> {
    if (this.#isWoken) return;
    const { name, context } = this.#log;
    const query = {
      kind: 'stream',
      name,
      head: this.#reader.head,
      set: STREAM_HEADER,
      versions: this.#headerVersion,
    } as const;
    const options = { pollMs: IDLE_POLL_MS, backsOff: true, workedAt: this.#workedAt };
    const watch = context.waitLoop.watch(query, options, this.#wake);
    await this.#pause.until(Number.POSITIVE_INFINITY);
    watch[Symbol.dispose]();
  }

  /** Keeps a new page, and up to a page of the events before it. */
  #keep(page: readonly StoredStreamEvent[]): void {
    if (page.length > 0) this.#workedAt = this.#log.context.env.clock.monotonic();
    let dropped = 0;
    while (this.#events.length - dropped > STREAM_PAGE_MAX || this.#length > STREAM_READ_MAX_BYTES) {
      const { position, id, body } = this.#events[dropped++]!;
      this.#start = { position, id };
      this.#length -= body.length;
    }
    this.#events = this.#events.slice(dropped).concat(page);
    for (const { body } of page) this.#length += body.length;
  }

  readonly #wake = (): void => {
    this.#isWoken = true;
    this.#pause.wake();
  };

  /** Ends the feed, so that each reader reads from the store itself. */
  end(): void {
    this.#ended.abort();
    this.#events = [];
    this.#wake();
  }
}
