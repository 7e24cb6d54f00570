/** Events of all keys that begin so, as they happen. What was missed while the connection was broken is fetched afterwards. */
import { type Signal, signal } from '@preact/signals';
import { call, NODE } from '../calls/calls.ts';
import { beginning, fromBase64, type Key, prefixEnd, toBase64 } from '../calls/key.ts';

export interface SeenEvent {
  /** Counted from the first on. */
  readonly number: number;
  readonly type: 'put' | 'delete';
  readonly key: Key;
  readonly revision: number;
  /** The beginning of the value. */
  readonly value: Key;
  readonly isCut: boolean;
}

export interface Connection {
  readonly kind: 'connecting' | 'listening' | 'broken';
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

/** Opens a stream of answers, one a line. Rejects when there is none. */
export type OpenWatch = (body: string, signal: AbortSignal) => Promise<AsyncIterable<string>>;

/** The revision of the cluster, on its leader's word, for whoever may read these keys. */
export type ReadRevision = (range: object) => Promise<number>;

/** Older events make room for newer ones, however long one listens. */
export const EVENTS_MAX = 200;
/** Bytes of a value: a multiple of 3, of which base64 makes 4. */
const VALUE_MAX = 300;
/** Nobody reads faster, and a page that is drawn for every event does nothing else. */
const SHOW_EVERY_MS = 250;
const RETRY_MS = { first: 500, most: 8000 };

export class Watching implements Disposable {
  /** The latest first. */
  readonly events: Signal<readonly SeenEvent[]> = signal([]);
  readonly connection: Signal<Connection> = signal({ kind: 'connecting', since: new Date() });
  /** Events between these and the present that cannot be had any more. */
  readonly isIncomplete: Signal<boolean> = signal(false);
  /** Where the cluster was found when it had less than had been heard of. */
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
  /** The first revision that has not been heard of; 0 for what comes from now on. */
  #next = 0;
  #showing: ReturnType<typeof setTimeout> | undefined;

  constructor(under: Key, open: OpenWatch = openWatch, readRevision: ReadRevision = revisionOf) {
    this.#range = { key: toBase64(under === '' ? '\0' : under), range_end: toBase64(prefixEnd(under)) };
    this.#open = open;
    this.#readRevision = readRevision;
  }

  /** Gives up its connection until `wake`. A browser has six to a node, for all its tabs: with a watch on each, nothing else is answered. */
  rest(): void {
    this.#isResting = true;
    this.#connected.abort();
  }

  wake(): void {
    this.#isResting = false;
    this.#woken?.();
  }

  /** Resolves when it was stopped. */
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
      let reason = 'the connection has ended';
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
      this.connection.value = { kind: 'broken', since: kind === 'broken' ? since : new Date(), reason };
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

  /** A node that is merely behind catches up. A cluster that was restored would be silent until it has as many revisions again. */
  async #askWhetherItWentBack(): Promise<void> {
    const revision = await this.#readRevision(this.#range);
    if (revision + 1 >= this.#next) return;
    this.wentBackTo.value = revision;
    this.#next = revision + 1;
    throw new Error('the cluster has gone back');
  }

  #take({ result, error }: WatchJson): void {
    if (result === undefined) throw new Error(error?.message ?? 'the node gave no reason');
    if (result.canceled === true) {
      const compacted = Number(result.compact_revision ?? 0);
      if (compacted === 0)
        throw new Error(result.cancel_reason?.replace(/^.*etcdserver: /, '') ?? 'the node has ended it');
      this.isIncomplete.value = true;
      this.#next = compacted;
      throw new Error('what was missed has been compacted');
    }
    if (this.connection.value.kind !== 'listening') this.connection.value = { kind: 'listening', since: new Date() };
    for (const { type, kv } of result.events ?? []) {
      const { key, value = '', mod_revision: revision } = kv;
      this.#latest.push({
        number: ++this.#count,
        type: type === 'DELETE' ? 'delete' : 'put',
        key: fromBase64(key),
        revision: Number(revision),
        value: beginning(fromBase64(value.slice(0, (VALUE_MAX * 4) / 3 + 4)), VALUE_MAX),
        isCut: value.length > (VALUE_MAX * 4) / 3,
      });
    }
    // The header tells how far the node is, also while what was missed is still to come.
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
  if (!response.ok || response.body === null) throw new Error(`the node answers ${response.status}`);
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
