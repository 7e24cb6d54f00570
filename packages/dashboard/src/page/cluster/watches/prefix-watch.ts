/** Watches a key prefix. After a reconnect, the watch resumes at the first missed revision. */
import { type Signal, signal } from '@preact/signals';
import { call, NODE } from '../calls/calls.ts';
import { fromBase64, type Key, prefixEnd, toBase64, truncate } from '../calls/key.ts';

export interface SeenEvent {
  /** The event's sequence number in this watch, starting at 1. */
  readonly number: number;
  readonly type: 'put' | 'delete';
  readonly key: Key;
  readonly revision: number;
  /** The first 300 bytes of the value. */
  readonly value: Key;
  readonly isTruncated: boolean;
}

export interface Connection {
  readonly kind: 'connecting' | 'listening' | 'broken' | 'denied';
  readonly since: Date;
  readonly reason?: string;
}

interface WatchJson {
  readonly result?: {
    readonly header?: { readonly revision?: string };
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly cancel_reason?: string;
    readonly compact_revision?: string;
    readonly events?: readonly {
      readonly type?: 'DELETE';
      readonly kv: { readonly key: string; readonly value?: string; readonly mod_revision: string };
    }[];
  };
  readonly error?: { readonly message?: string };
}

/** Opens a watch stream, which yields one JSON response per line. Rejects if it cannot be opened. */
export type OpenWatch = (body: string, signal: AbortSignal) => Promise<AsyncIterable<string>>;

/** Reads the cluster's revision linearizably. It queries the watched range, which the user is permitted to read. */
export type ReadRevision = (range: object) => Promise<number>;

/** Only this many events are kept, so that memory stays bounded. */
export const EVENTS_MAX = 200;
/** Bytes kept of each value. A multiple of 3, so that it ends at a base64 group boundary. */
const VALUE_MAX = 300;
/** Throttles rendering, which would otherwise block the page under heavy write load. */
const SHOW_EVERY_MS = 250;
const RETRY_MS = { first: 500, most: 8000 };

export class PrefixWatch implements Disposable {
  /** Newest first. */
  readonly events: Signal<readonly SeenEvent[]> = signal([]);
  readonly connection: Signal<Connection> = signal({ kind: 'connecting', since: new Date() });
  /** True once events have been lost to compaction. */
  readonly isIncomplete: Signal<boolean> = signal(false);
  /** The cluster's revision, if it was found to be lower than that of events already received. */
  readonly wentBackTo: Signal<number | undefined> = signal(undefined);
  readonly #range: object;
  readonly #open: OpenWatch;
  readonly #readRevision: ReadRevision;
  readonly #stopped = new AbortController();
  #connected = new AbortController();
  #isResting = false;
  #woken: (() => void) | undefined;
  #latest: SeenEvent[] = [];
  #count = 0;
  /** The revision at which to resume, or 0 to start at the current one. */
  #next = 0;
  #showing: ReturnType<typeof setTimeout> | undefined;

  constructor(under: Key, open: OpenWatch = openWatch, readRevision: ReadRevision = revisionOf) {
    this.#range = { key: toBase64(under === '' ? '\0' : under), range_end: toBase64(prefixEnd(under)) };
    this.#open = open;
    this.#readRevision = readRevision;
  }

  /**
   * Closes the connection until `wake`. Browsers allow six connections per host across all tabs, so watches in hidden
   * tabs could block every other request.
   */
  rest(): void {
    this.#isResting = true;
    this.#connected.abort();
  }

  wake(): void {
    this.#isResting = false;
    this.#woken?.();
  }

  /** Watches and reconnects with backoff. Resolves after disposal. */
  async run(): Promise<void> {
    let pauseMs = RETRY_MS.first;
    while (!this.#stopped.signal.aborted) {
      if (this.#isResting) {
        await new Promise<void>((resolve) => {
          this.#woken = resolve;
        });
        continue;
      }
      this.#connected = new AbortController();
      let reason = 'the connection was closed';
      try {
        for await (const line of await this.#open(this.#request(), this.#connected.signal)) {
          if (line.trim() === '') continue;
          const answer = JSON.parse(line) as WatchJson;
          if (this.#isAheadOf(answer)) await this.#askWhetherItWentBack();
          this.#take(answer);
          pauseMs = RETRY_MS.first;
        }
      } catch (error) {
        reason = (error as Error).message;
      }
      if (this.#connected.signal.aborted) {
        this.connection.value = { kind: 'connecting', since: new Date() };
        continue;
      }
      this.#connected.abort();
      const { kind, since } = this.connection.value;
      const next = /permission denied|HTTP status 403/i.test(reason) ? 'denied' : 'broken';
      this.connection.value = { kind: next, since: kind === next ? since : new Date(), reason };
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
      pauseMs = Math.min(pauseMs * 2, RETRY_MS.most);
    }
  }

  #request(): string {
    return JSON.stringify({ create_request: { ...this.#range, start_revision: String(this.#next) } });
  }

  #isAheadOf({ result }: WatchJson): boolean {
    return result?.created === true && result.canceled !== true && Number(result.header?.revision) + 1 < this.#next;
  }

  /**
   * Distinguishes a lagging node, which will catch up, from a restored cluster, which would send no events until it
   * reached the old revision again.
   */
  async #askWhetherItWentBack(): Promise<void> {
    const revision = await this.#readRevision(this.#range);
    if (revision + 1 >= this.#next) return;
    this.wentBackTo.value = revision;
    this.#next = revision + 1;
    throw new Error('the cluster went back to an earlier revision');
  }

  #take({ result, error }: WatchJson): void {
    if (result === undefined) throw new Error(error?.message ?? 'the node gave no reason');
    if (result.canceled === true) {
      const compacted = Number(result.compact_revision ?? 0);
      if (compacted === 0)
        throw new Error(result.cancel_reason?.replace(/^.*etcdserver: /, '') ?? 'the node cancelled the watch');
      this.isIncomplete.value = true;
      this.#next = compacted;
      throw new Error('the missed events were compacted');
    }
    if (this.connection.value.kind !== 'listening') this.connection.value = { kind: 'listening', since: new Date() };
    for (const { type, kv } of result.events ?? []) {
      const { key, value = '', mod_revision: revision } = kv;
      this.#latest.push({
        number: ++this.#count,
        type: type === 'DELETE' ? 'delete' : 'put',
        key: fromBase64(key),
        revision: Number(revision),
        value: truncate(fromBase64(value.slice(0, (VALUE_MAX * 4) / 3 + 4)), VALUE_MAX),
        isTruncated: value.length > (VALUE_MAX * 4) / 3,
      });
    }
    // Prefer the last event's revision. The header has the node's current revision even while missed events are still
    // being replayed.
    const heard = result.events?.at(-1)?.kv.mod_revision ?? (this.#next === 0 ? result.header?.revision : undefined);
    if (heard !== undefined) this.#next = Number(heard) + 1;
    if (this.#latest.length > 2 * EVENTS_MAX) this.#latest = this.#latest.slice(-EVENTS_MAX);
    this.#showing ??= setTimeout(() => this.#show(), SHOW_EVERY_MS);
  }

  #show(): void {
    this.#showing = undefined;
    this.events.value = this.#latest.slice(-EVENTS_MAX).reverse();
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#showing);
    this.#stopped.abort();
    this.#connected.abort();
    this.wake();
  }
}

async function revisionOf(range: object): Promise<number> {
  const { header } = await call<{ header: { revision: string } }>('kv/range', { ...range, count_only: true });
  return Number(header.revision);
}

async function openWatch(body: string, signal: AbortSignal): Promise<AsyncIterable<string>> {
  const response = await fetch(`${NODE}/v3/watch`, { method: 'POST', body, signal });
  if (!response.ok || response.body === null) throw new Error(`HTTP status ${response.status}`);
  return linesOf(response.body.getReader());
}

async function* linesOf(reader: ReadableStreamDefaultReader<Uint8Array>): AsyncGenerator<string, void> {
  const decoder = new TextDecoder();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + decoder.decode(value, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}
