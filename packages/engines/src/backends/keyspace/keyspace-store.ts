/** Records and logs. A write under a lease is one transaction with the question whether that lease's key is still there. */

import type { Fence, LogStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type PutResult, putResult } from '../../ports/put-result.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';
import type { ExpiryLeases } from './expiry-leases.ts';
import { type Change, type Condition, type Keyspace, type KeyValue, one, type Step } from './keyspace.ts';
import { type KeyspaceLeases, leaseOf } from './keyspace-leases.ts';

/** Writes if all conditions hold. Gives what the key has otherwise. */
async function write(
  { keyspace, leases }: Place,
  conditions: readonly Condition[],
  step: Step & { readonly key: string },
  under: Fence | undefined,
): Promise<{ readonly succeeded: boolean; readonly revision: bigint; readonly present: KeyValue | undefined }> {
  const holder = under && (await leases.find(under));
  if (under !== undefined && holder === undefined) throw leaseLost(under);
  if (holder === undefined) {
    const { found, ...answer } = await keyspace.txn(conditions, [step], [one(step.key)]);
    return { ...answer, present: found[0]?.[0] };
  }
  const isHeld = { key: holder.key, target: 'create', result: 'equal', revision: holder.createRevision } as const;
  const look = [one(step.key), one(holder.key)];
  const { found, ...answer } = await keyspace.txn([isHeld, ...conditions], [step], look);
  if (!answer.succeeded && found[1]?.[0]?.createRevision !== holder.createRevision) throw leaseLost(under!);
  return { ...answer, present: found[0]?.[0] };
}

export interface Place {
  readonly keyspace: Keyspace;
  readonly leases: KeyspaceLeases;
  readonly expiries: ExpiryLeases;
  readonly prefix: string;
}

/** Between two attempts to follow changes. */
type Pause = () => Promise<void>;

/** So many of the longest keys fit into an answer of Quorate. */
const PAGE = 8000;

/** A shorter lease might be over before its write arrives. Such a record has this time until `expire` gives it its own. */
const BRIEF_MS = 10_000;

export class KeyspaceRecords implements RecordStore {
  readonly #place: Place;
  readonly #prefix: string;
  readonly #pause: Pause;

  constructor(place: Place, pause: Pause) {
    this.#place = place;
    this.#prefix = `${place.prefix}/record/`;
    this.#pause = pause;
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    const { found } = await this.#place.keyspace.txn([], [one(this.#prefix + key)]);
    const [stored] = found[0]!;
    return stored && { value: stored.value, revision: stored.modRevision };
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    expiry?: 'kept' | number,
  ): Promise<PutResult> {
    const own = this.#prefix + key;
    const condition = { key: own, target: 'mod', result: 'equal', revision: ifRevision } as const;
    const put = { kind: 'put', key: own, keepsLease: expiry === 'kept' && ifRevision !== 0n } as const;
    const end = typeof expiry === 'number' &&
      value !== undefined && { lease: await this.#place.expiries.ending(Math.max(expiry, BRIEF_MS)) };
    const step = value === undefined ? ({ kind: 'delete', key: own } as const) : { ...put, ...end, value };
    const { succeeded, revision, present } = await write(this.#place, [condition], step, under);
    const exact = Number(expiry) >= BRIEF_MS ? expiry : undefined;
    if (succeeded) return putResult(true, value === undefined ? 0n : revision, exact);
    return putResult(false, present?.modRevision ?? 0n, exact);
  }

  /** By a lease. The record gets another revision by that. */
  async expire(key: string, afterMs: number): Promise<void> {
    const { keyspace, expiries } = this.#place;
    const own = this.#prefix + key;
    const [present] = (await keyspace.txn([], [one(own)])).found[0]!;
    // Whoever has written it since says himself how long it is to stay.
    if (present === undefined) return;
    const { value, modRevision } = present;
    const lease = await expiries.ending(afterMs, leaseOf(`${own} ${modRevision}`));
    const isSame = { key: own, target: 'mod', result: 'equal', revision: modRevision } as const;
    await keyspace.txn([isSame], [{ kind: 'put', key: own, value, lease }]);
  }

  async firstKey(from: string): Promise<string | undefined> {
    const range = { kind: 'range', from: this.#prefix + from, within: this.#prefix, keysOnly: true, limit: 1 } as const;
    const [first] = (await this.#place.keyspace.txn([], [range])).found[0]!;
    return first && this.#nameOf(first.key);
  }

  async list(prefix: string): Promise<readonly { key: string; revision: bigint }[]> {
    const within = this.#prefix + prefix;
    const records: { key: string; revision: bigint }[] = [];
    for (let from = within; ; ) {
      const range = { kind: 'range', from, within, keysOnly: true, limit: PAGE } as const;
      const page = (await this.#place.keyspace.txn([], [range])).found[0]!;
      for (const { key, modRevision } of page) records.push({ key: this.#nameOf(key), revision: modRevision });
      if (page.length < PAGE) return records;
      from = `${page.at(-1)!.key}\0`;
    }
  }

  /** As of one revision. */
  async #list(prefix: string): Promise<{ records: readonly { key: string; revision: bigint }[]; revision: bigint }> {
    const from = this.#prefix + prefix;
    const { found, revision } = await this.#place.keyspace.txn(
      [],
      [{ kind: 'range', from, within: from, keysOnly: true }],
    );
    const records = found[0]!.map(({ key, modRevision }) => ({ key: this.#nameOf(key), revision: modRevision }));
    return { records, revision };
  }

  async *watch(prefix: string, signal: AbortSignal, need?: 'latest'): AsyncGenerator<Change, void> {
    const known = new Map<string, bigint>();
    const within = this.#prefix + prefix;
    /** Everything up to there has been told; undefined: that is not known. */
    let seen: bigint | undefined;
    while (!signal.aborted) {
      try {
        // For a watch that begins in the past, etcd reads all that anybody has written since, while writes wait.
        if (seen === undefined || need === 'latest') {
          const { records, revision } = await this.#list(prefix);
          yield* differences(known, records);
          seen = revision;
        }
        for await (const batch of this.#place.keyspace.changes(within, seen + 1n, signal)) {
          seen = batch?.revision;
          for (const change of batch?.changes ?? []) yield noted(known, { ...change, key: this.#nameOf(change.key) });
          if (batch === undefined) break;
        }
      } catch (error) {
        if ((error as { retryable?: boolean }).retryable === false) throw error;
      }
      if (!signal.aborted) await this.#pause();
    }
  }

  #nameOf(key: string): string {
    return key.slice(this.#prefix.length);
  }
}

function noted(known: Map<string, bigint>, change: Change): Change {
  if (change.revision === undefined) known.delete(change.key);
  else known.set(change.key, change.revision);
  return change;
}

/** What has changed since, each key once. */
function* differences(
  known: Map<string, bigint>,
  present: readonly { key: string; revision: bigint }[],
): Generator<Change> {
  const keys = new Set(present.map(({ key }) => key));
  for (const key of [...known.keys()]) if (!keys.has(key)) yield noted(known, { key, revision: undefined });
  const changed = present.filter(({ key, revision }) => known.get(key) !== revision);
  for (const change of changed.sort((a, b) => Number(a.revision - b.revision))) yield noted(known, change);
}

export class KeyspaceLogs implements LogStore {
  readonly #place: Place;

  constructor(place: Place) {
    this.#place = place;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const own = this.#log(log) + digits(position);
    const conditions: Condition[] = [{ key: own, target: 'create', result: 'equal', revision: 0n }];
    if (position > 0n)
      conditions.push({
        key: this.#log(log) + digits(position - 1n),
        target: 'create',
        result: 'greater',
        revision: 0n,
      });
    return (await write(this.#place, conditions, { kind: 'put', key: own, value: entry }, under)).succeeded;
  }

  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    // To the server, 0 is no limit.
    if (limit < 1) return [];
    const within = this.#log(log);
    const range = { kind: 'range', from: within + digits(from), within, limit } as const;
    try {
      return (await this.#place.keyspace.txn([], [range])).found[0]!.map(({ value }) => value);
    } catch (error) {
      if (limit === 1 || !isTooLarge(error)) throw error;
    }
    const half = Math.floor(limit / 2);
    const first = await this.read(log, from, half);
    return first.length < half ? first : [...first, ...(await this.read(log, from + BigInt(half), limit - half))];
  }

  async remove(log: string, under?: Fence): Promise<void> {
    const within = this.#log(log);
    await write(this.#place, [], { kind: 'delete', key: within, within }, under);
  }

  #log(name: string): string {
    return `${this.#place.prefix}/log/${encodeURIComponent(name)}/`;
  }
}

/** Quorate bounds its answers. */
const isTooLarge = (error: unknown): boolean =>
  (error as { cause?: { code?: unknown } }).cause?.code === 'request-too-large';

/** So that keys are in the order of their numbers. */
const digits = (position: bigint): string => String(position).padStart(20, '0');
