/** `stream.read()`: the events of all partitions by position, without a group. */
import { WakeableWait } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import { STREAM_PAGE_MAX, type StoredStreamEvent } from '../../ports/stream-store.ts';
import { backoff, retry } from '../../runtime/async/retry.ts';
import { IDLE_POLL_MS } from '../../runtime/async/wait-loop.ts';
import { followWakeups } from '../../runtime/async/wakeups.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { StreamReadOptions } from './options.ts';
import { type Log, READ_MAX_BYTES, trimmedError } from './storage/log.ts';

export async function* readPages<Tx>(
  log: Log<Tx>,
  { after, follow = false, signal }: StreamReadOptions,
): AsyncGenerator<readonly StoredStreamEvent[], void> {
  const { env, shutdown } = log.context;
  const ended = new AbortController();
  const signals = follow ? [signal, shutdown.draining] : [signal];
  const end = { handleEvent: () => ended.abort() };
  if (signals.some((each) => each?.aborted)) return;
  for (const each of signals) onAbort(each, end);
  const reader = new Reader(log, after);
  const delayMs = backoff(env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } });
  const retrying = { delayMs, retryIf: (error: unknown) => follow && isTransient(error), signals: [ended.signal] };
  const waiter = follow ? new EventWaiter(log, ended.signal) : undefined;
  try {
    do {
      waiter?.reset();
      await retry(env, () => reader.refresh(), retrying);
      while (reader.hasMore && !ended.signal.aborted) yield await retry(env, () => reader.next(), retrying);
      await waiter?.wait(reader.head);
    } while (follow && !ended.signal.aborted);
  } catch (error) {
    if (!ended.signal.aborted) throw error;
  } finally {
    for (const each of signals) offAbort(each, end);
    ended.abort();
  }
}

class Reader<Tx> {
  head = 0;
  readonly #log: Log<Tx>;
  /** The last event that was read. Undefined before the first, if the caller wants the earliest. */
  #last: { readonly position: number; readonly id?: string } | undefined;
  #trimmed = 0;

  constructor(log: Log<Tx>, after: StreamReadOptions['after']) {
    this.#log = log;
    this.#last = typeof after === 'number' ? { position: after } : after;
  }

  get #position(): number {
    return this.#last?.position ?? this.#trimmed;
  }

  get hasMore(): boolean {
    return this.#position < this.head;
  }

  async refresh(): Promise<void> {
    await this.#log.open();
    const { state, header } = await this.#log.loadLatest();
    [this.head, this.#trimmed] = [state.head, header.value.trimmed];
    if (this.#position > this.head) throw this.#diverged(`ends at position ${this.head}, before ${this.#position}`);
  }

  async next(): Promise<readonly StoredStreamEvent[]> {
    const [log, after, id] = [this.#log, this.#position, this.#last?.id];
    const limit = Math.min(STREAM_PAGE_MAX, this.head - after);
    const [events, previous] = await Promise.all([
      log.read({ after, limit, sizeMax: READ_MAX_BYTES }),
      id === undefined ? undefined : log.peek(undefined, after - 1),
    ]);
    if (previous !== undefined && previous.id !== id) throw this.#diverged(`has another event at position ${after}`);
    const page = consecutive(events, ({ position }) => position - after);
    if (page.length > 0) this.#last = page.at(-1);
    else {
      await this.refresh();
      // A reader that has not started yet moves on to the new earliest event.
      if (this.#position === after) throw trimmedError(log.name, `position ${after + 1}`);
    }
    return page;
  }

  #diverged(finding: string): EngineError {
    const message = `stream ${this.#log.name} ${finding}: a failover or a restore may have lost events, so read it again`;
    return new EngineError('mismatch', message);
  }
}

/** Returns the events before the first gap. `numberOf` must return 1 for the first event that is expected. */
export function consecutive(
  events: readonly StoredStreamEvent[],
  numberOf: (event: StoredStreamEvent) => number,
): readonly StoredStreamEvent[] {
  const gap = events.findIndex((event, index) => numberOf(event) !== index + 1);
  return gap < 0 ? events : events.slice(0, gap);
}

/** Waits for a notification, or for the wait loop to find new events. */
class EventWaiter<Tx> {
  readonly #log: Log<Tx>;
  readonly #signal: AbortSignal;
  readonly #pause: WakeableWait;
  #isWoken = false;

  constructor(log: Log<Tx>, signal: AbortSignal) {
    const { env } = log.context;
    this.#log = log;
    this.#signal = signal;
    this.#pause = new WakeableWait(env);
    signal.addEventListener('abort', this.#wake);
    const open = (): AsyncIterable<void> | undefined => log.store.wakeups?.(log.name, signal);
    void followWakeups(env, { open, onWakeup: this.#wake, retryMs: IDLE_POLL_MS, signal });
  }

  readonly #wake = (): void => {
    this.#isWoken = true;
    this.#pause.wake();
  };

  reset(): void {
    this.#isWoken = false;
  }

  async wait(head: number): Promise<void> {
    if (this.#isWoken || this.#signal.aborted) return;
    const query = { kind: 'stream', name: this.#log.name, head, set: '', versions: 0 } as const;
    const watch = this.#log.context.waitLoop.watch(query, { pollMs: IDLE_POLL_MS, backsOff: true }, this.#wake);
    await this.#pause.until(Number.POSITIVE_INFINITY);
    watch[Symbol.dispose]();
  }
}
