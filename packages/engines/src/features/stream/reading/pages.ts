/** Implements `stream.read()`, which reads events in the order of their positions, without a consumer group. */
import { offAbort, onAbort } from '@quorate/patterns/base';
import type { StoredStreamEvent } from '../../../ports/stream-store.ts';
import { retry } from '../../../runtime/async/retry.ts';
import { type ReadSettings, readSettings, type StreamReadOptions } from '../options.ts';
import type { Handle } from '../storage/handle.ts';
import { Feed, throughOutages } from './feed.ts';
import { Reader } from './reader.ts';

/**
 * Iterates over a stream's events, each passed through `convert`. Calling `return()` also ends a pending `next()`. A
 * plain generator would wait for that `next()`, which may be waiting for a new event indefinitely.
 */
export function readEvents<Tx, Event>(
  handle: Handle<Tx>,
  options: StreamReadOptions,
  convert: (stored: StoredStreamEvent) => Event | Promise<Event>,
): AsyncGenerator<Event, void> {
  const ended = new AbortController();
  async function* events(): AsyncGenerator<Event, void> {
    const settings = readSettings(options);
    const signals = [settings.signal, settings.follow ? handle.log.context.shutdown.draining : undefined];
    const end = { handleEvent: () => ended.abort() };
    if (signals.some((signal) => signal?.aborted)) return;
    for (const signal of signals) onAbort(signal, end);
    try {
      for await (const page of readPages(handle, settings, ended.signal))
        for (const stored of page) {
          if (ended.signal.aborted) return;
          yield convert(stored);
        }
    } finally {
      for (const signal of signals) offAbort(signal, end);
    }
  }
  const generator = events();
  for (const name of ['return', 'throw'] as const) {
    const finish = generator[name].bind(generator);
    generator[name] = (value) => {
      ended.abort();
      return finish(value);
    };
  }
  return generator;
}

async function* readPages<Tx>(
  handle: Handle<Tx>,
  { after, key, follow }: ReadSettings,
  signal: AbortSignal,
): AsyncGenerator<readonly StoredStreamEvent[], void> {
  const { log, upkeep } = handle;
  const { env } = log.context;
  const reader = new Reader(log, typeof after === 'number' ? { position: after } : after, key);
  const request = <T>(send: () => Promise<T>): Promise<T> =>
    follow ? retry(env, send, throughOutages(env, signal)) : send();
  const refresh = async (): Promise<void> => {
    if (await log.configure(await reader.refresh())) void upkeep.run({ isInUse: false });
  };
  let membership: Disposable | undefined;
  try {
    while (!signal.aborted) {
      const earlier = handle.feed;
      const fedThrough = earlier?.position ?? 0;
      await request(refresh);
      // If the shared feed has read beyond the stream's head, its cached events were deleted or lost in a failover. End
      // the feed, so that no reader gets them.
      if (fedThrough > reader.head) earlier!.end();
      while (reader.hasMore && !signal.aborted) yield await request(() => reader.next());
      if (!follow || signal.aborted) return;
      await request(() => reader.anchor());
      if (handle.feed?.hasEnded !== false) handle.feed = new Feed(log, reader.mark);
      const { feed } = handle;
      const former = membership;
      membership = feed.join();
      former?.[Symbol.dispose]();
      for (let page = await feed.after(reader.mark, signal); page; page = await feed.after(reader.mark, signal))
        yield reader.accept(page);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    membership?.[Symbol.dispose]();
  }
}
