/**
 * Reads the new events of a stream once for all live readers (`follow: true`) of a process. It makes requests only
 * while a reader is waiting.
 */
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

/** The retry options of a live reader, which keeps retrying during an outage until `signal` aborts. */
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
  /** The latest events, kept for readers that are a little behind. The first one comes directly after `#start`. */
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

  /** The position of the last event that the feed has read. */
  get position(): number {
    return this.#start.position + this.#events.length;
  }

  /** Registers a reader until the result is disposed. The feed ends when its last reader has left. */
  join(): Disposable {
    this.#readers += 1;
    return { [Symbol.dispose]: () => void (--this.#readers === 0 && this.end()) };
  }

  /**
   * Waits for the events after a reader's mark. Returns undefined if the reader must read from the store itself: it is
   * too far behind, the feed has a different event at the mark's position, or the feed has ended. If the feed has
   * failed, the reader's own request reports any lasting error.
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

  /** Waits until the store sends a wake-up, or the shared poller (`WaitLoop`) detects a change in the stream. */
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

  /**
   * Appends `page` to `#events`. Before that, it drops the oldest events until `#events` is within `STREAM_PAGE_MAX`
   * and `STREAM_READ_MAX_BYTES`.
   */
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
