/** An actor that makes one key-value call at a time, on a few keys and with a unique value per write. */
import { absent, type Client, get, put, remove, type Transaction, value } from '@quorate/cluster/client';
import type { WriteResponse } from '@quorate/cluster/core';
import { versionOf } from '../oracle/answers.ts';
import { nameOf, valueOf } from '../oracle/large-values.ts';
import { markedRange, markedValue } from '../oracle/marks.ts';
import { OPERATIONS, type OperationKind } from '../shape.ts';
import type { ActorContext } from './actor-context.ts';
import type { Touch } from './operation-log.ts';

/** A key that is overwritten repeatedly. Its version serves as the counter. */
export const COUNTER = 'counter';
/** A key that holds a sum. Each `add` operation adds its mark, the unique number of that write. */
export const SUM = 'sum';
const ALL_KEYS = { from: 'k', to: 'l' };

export class Caller {
  readonly #context: ActorContext;
  readonly #client: Client;
  readonly #kinds: readonly OperationKind[];
  /** The last value that this caller saw for each key. */
  readonly #known = new Map<string, string | undefined>();

  constructor(context: ActorContext, client: Client) {
    const { weights } = context.parts.shape;
    this.#context = context;
    this.#client = client;
    this.#kinds = OPERATIONS.flatMap((kind) => new Array<OperationKind>(weights[kind]).fill(kind));
  }

  async run(): Promise<void> {
    while (!this.#context.isOver()) {
      await this.#context.pause();
      if (!this.#context.isOver()) await this.one(this.#context.random.pick(this.#kinds));
    }
  }

  one(kind: OperationKind): Promise<unknown> {
    switch (kind) {
      case 'put':
        return this.#put();
      case 'get':
        return this.#get(0);
      case 'old-read':
        return this.#get(this.#oldRevision());
      case 'range':
        return this.#range();
      case 'delete':
        return this.#delete();
      case 'compare-and-set':
        return this.#compareAndSet();
      case 'several-keys':
        return this.#severalKeys();
      case 'increment':
        return this.#increment();
      case 'compact':
        return this.#compact();
      case 'add':
        return this.#add();
    }
  }

  #put(): Promise<unknown> {
    const [key, mark] = this.#fresh();
    const wanted = this.#context.parts.values.next(mark);
    const touches: Touch[] = [{ key, kind: 'write', value: wanted }];
    return this.write({ kind: 'put', text: `put ${key}=${wanted}`, mark, touches }, (timeoutMs) =>
      this.#client.put(key, valueOf(wanted), { timeoutMs }),
    );
  }

  #delete(): Promise<unknown> {
    const [key, mark] = this.#fresh();
    const touches: Touch[] = [{ key, kind: 'write', value: undefined }];
    return this.write({ kind: 'delete', text: `delete ${key} (${mark})`, mark, touches }, (timeoutMs) =>
      this.#client.delete(markedRange(key, mark), { timeoutMs }),
    );
  }

  #compareAndSet(): Promise<unknown> {
    const [key, mark] = this.#fresh();
    const expected = this.#known.get(key);
    const wanted = this.#context.parts.values.next(mark);
    const condition = expected === undefined ? absent(key) : value(key, '=', valueOf(expected));
    const touches: Touch[] = [{ key, kind: 'compare-and-set', value: wanted, expected }];
    const text = `set ${key}=${wanted} if it is ${expected ?? 'absent'}`;
    return this.#txn(
      { kind: 'compare-and-set', text, mark, touches },
      {
        if: [condition],
        then: [put(key, valueOf(wanted))],
        else: [get(key)],
      },
    );
  }

  #severalKeys(): Promise<unknown> {
    const { random, parts } = this.#context;
    const mark = parts.operations.nextMark();
    const wanted = parts.values.next(mark);
    const keys = random.shuffled(Array.from({ length: parts.shape.keys }, (_, i) => `k${i}`)).slice(0, 2);
    const [first, second] = keys as [string, string];
    const removes = random.chance(0.3);
    const touches: Touch[] = [
      { key: first, kind: 'write', value: wanted },
      { key: second, kind: 'write', value: removes ? undefined : wanted },
    ];
    const text = `put ${first}=${wanted} and ${removes ? `delete ${second}` : `put ${second}=${wanted}`}`;
    return this.#txn(
      { kind: 'several-keys', text, mark, touches },
      {
        then: [put(first, valueOf(wanted)), removes ? remove(second) : put(second, valueOf(wanted)), get(first)],
      },
    );
  }

  #increment(): Promise<unknown> {
    const mark = this.#context.parts.operations.nextMark();
    return this.#txn(
      { kind: 'increment', text: `increment ${COUNTER} (${mark})`, mark, touches: [] },
      {
        then: [put(COUNTER, markedValue(mark)), get(COUNTER)],
      },
    );
  }

  /** Adds the write's unique number (its mark), so that the sum reflects which additions were applied. */
  #add(): Promise<unknown> {
    const mark = this.#context.parts.operations.nextMark();
    return this.write({ kind: 'add', text: `add ${mark} to ${SUM}`, mark, touches: [] }, (timeoutMs) =>
      this.#client.add(SUM, mark, { timeoutMs }),
    );
  }

  async #get(revision: number): Promise<void> {
    const { random } = this.#context;
    const key = this.#context.key();
    const weak = random.chance(0.25);
    const timeoutMs = this.#context.timeoutMs();
    const kind = revision > 0 ? 'old-read' : weak ? 'weak-get' : 'get';
    const text = `${weak ? 'serializable ' : ''}get ${key}${revision > 0 ? ` as of ${revision}` : ''}`;
    const what = { kind, text, ...(weak || revision > 0 ? {} : { key }) };
    const options = { from: key, to: undefined, revision, weak };
    const response = await this.#context.read(what, options, () =>
      this.#client.range(key, { revision, serializable: weak, timeoutMs }),
    );
    if (response === undefined || revision > 0) return;
    const [found] = response.kvs;
    this.#known.set(key, found === undefined ? undefined : nameOf(found.value));
  }

  async #range(): Promise<void> {
    const weak = this.#context.random.chance(0.3);
    const timeoutMs = this.#context.timeoutMs();
    const kind = weak ? 'weak-range' : 'range';
    const options = { ...ALL_KEYS, revision: 0, weak };
    const response = await this.#context.read(
      { kind, text: `${weak ? 'serializable ' : ''}range of all keys` },
      options,
      () => this.#client.range(ALL_KEYS, { serializable: weak, timeoutMs }),
    );
    for (const { key, value: found } of response?.kvs.map(versionOf) ?? []) this.#known.set(key, found);
  }

  /** Reads the whole key space with one request. */
  async everything(): Promise<void> {
    const options = { from: '\0', to: '\0', revision: 0, weak: false };
    await this.#context.read({ kind: 'final-range', text: 'range of the whole key space' }, options, () =>
      this.#client.range({ prefix: '' }, { timeoutMs: 8000 }),
    );
  }

  async #compact(): Promise<void> {
    const { parts, name } = this.#context;
    const revision = Math.max(1, parts.revisions.floor().revision - this.#context.random.below(20));
    const recorded = parts.operations.begin(name, 'compact', `compact ${revision}`, 0);
    try {
      const { revision: at } = await this.#client.compact(revision, { timeoutMs: this.#context.timeoutMs() });
      parts.operations.answered(recorded, `revision ${at}`);
    } catch (error) {
      parts.revisions.failed(recorded, error);
    }
  }

  #oldRevision(): number {
    const { revision } = this.#context.parts.revisions.floor();
    return Math.max(1, revision - this.#context.random.below(30));
  }

  #fresh(): [string, number] {
    return [this.#context.key(), this.#context.parts.operations.nextMark()];
  }

  #txn(what: Parameters<Caller['write']>[0], transaction: Transaction): Promise<unknown> {
    return this.write(what, (timeoutMs) => this.#client.txn(transaction, { timeoutMs }));
  }

  /** Performs, records and checks a write. Returns undefined if it failed. */
  async write(
    what: { readonly kind: string; readonly text: string; readonly mark: number; readonly touches: readonly Touch[] },
    call: (timeoutMs: number) => Promise<WriteResponse>,
  ): Promise<WriteResponse | undefined> {
    const { operations, revisions, permissions } = this.#context.parts;
    const recorded = operations.begin(this.#context.name, what.kind, what.text, what.mark, what.touches);
    const floor = revisions.floor();
    try {
      const response = await call(this.#context.timeoutMs());
      revisions.writeAnswered(recorded, response, floor);
      permissions?.writeAnswered(recorded);
      return response;
    } catch (error) {
      revisions.failed(recorded, error);
      permissions?.writeRefused(recorded, error);
      return undefined;
    }
  }
}
