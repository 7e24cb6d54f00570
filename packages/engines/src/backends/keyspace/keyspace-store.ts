/** Records and logs. A fenced write is one transaction that also checks that the lease's key still exists. */

import type { Fence, KeyPage, LogStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type PutResult, putResult } from '../../ports/put-result.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';
import { isNewWorkEntry, isNewWorkRecord } from '../support/new-work.ts';
import type { ExpiryLeases } from './expiry-leases.ts';
import { type Change, type Condition, type Keyspace, type KeyValue, one, type Step } from './keyspace.ts';
import { type KeyspaceLeases, leaseOf } from './keyspace-leases.ts';

/** Applies `step` if all conditions hold. Otherwise returns the key's current value. */
async function write(
  { keyspace, leases }: StoreParts,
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

export interface StoreParts {
  readonly keyspace: Keyspace;
  readonly leases: KeyspaceLeases;
  readonly expiries: ExpiryLeases;
  readonly prefix: string;
}

/** Waits before a watch is restarted. */
type Pause = () => Promise<void>;

/** This many keys of the maximum length fit into one response of Quorate. */
const PAGE = 8000;

/** A shorter lease could expire before its write arrives. Such a record gets this TTL until `expire` sets its own. */
const BRIEF_MS = 10_000;

export class KeyspaceRecords implements RecordStore {
  readonly #parts: StoreParts;
  readonly #prefix: string;
  readonly #pause: Pause;

  constructor(parts: StoreParts, pause: Pause) {
    this.#parts = parts;
    this.#prefix = `${parts.prefix}/record/`;
    this.#pause = pause;
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    return (await this.getEach([key]))[0];
  }

  async getEach(keys: readonly string[]): Promise<(StoredRecord | undefined)[]> {
    const ranges = keys.map((key) => one(this.#prefix + key));
    try {
      const { found } = await this.#parts.keyspace.txn([], ranges);
      return found.map(([stored]) => stored && { value: stored.value, revision: stored.modRevision });
    } catch (error) {
      if (keys.length === 1 || !isTooLarge(error)) throw error;
    }
    const half = Math.floor(keys.length / 2);
    return [...(await this.getEach(keys.slice(0, half))), ...(await this.getEach(keys.slice(half)))];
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
    const isNewWork = isNewWorkRecord(key, value, ifRevision, under);
    const put = { kind: 'put', key: own, keepsLease: expiry === 'kept' && ifRevision !== 0n, isNewWork } as const;
    const end = typeof expiry === 'number' &&
      value !== undefined && { lease: await this.#parts.expiries.ending(Math.max(expiry, BRIEF_MS)) };
    const step = value === undefined ? ({ kind: 'delete', key: own } as const) : { ...put, ...end, value };
    const { succeeded, revision, present } = await write(this.#parts, [condition], step, under);
    const exact = Number(expiry) >= BRIEF_MS ? expiry : undefined;
    if (succeeded) return putResult(true, value === undefined ? 0n : revision, exact);
    return putResult(false, present?.modRevision ?? 0n, exact);
  }

  /** Attaches the record to a lease, which changes its revision. */
  async expire(key: string, afterMs: number): Promise<void> {
    const { keyspace, expiries } = this.#parts;
    const own = this.#prefix + key;
    const [present] = (await keyspace.txn([], [one(own)])).found[0]!;
    // If the record is written meanwhile, that writer sets its expiry.
    if (present === undefined) return;
    const { value, modRevision } = present;
    const lease = await expiries.ending(afterMs, leaseOf(`${own} ${modRevision}`));
    const isSame = { key: own, target: 'mod', result: 'equal', revision: modRevision } as const;
    await keyspace.txn([isSame], [{ kind: 'put', key: own, value, lease }]);
  }

  async firstKey(from: string): Promise<string | undefined> {
    const range = { kind: 'range', from: this.#prefix + from, within: this.#prefix, keysOnly: true, limit: 1 } as const;
    const [first] = (await this.#parts.keyspace.txn([], [range])).found[0]!;
    return first && this.#nameOf(first.key);
  }

  async list(prefix: string, page?: KeyPage): Promise<readonly { key: string; revision: bigint }[]> {
    const within = this.#prefix + prefix;
    const limit = Math.min(PAGE, page?.limit ?? PAGE);
    const records: { key: string; revision: bigint }[] = [];
    for (let from = this.#prefix + (page?.from ?? prefix); ;) {
      const range = { kind: 'range', from, within, keysOnly: true, limit } as const;
      const found = (await this.#parts.keyspace.txn([], [range])).found[0]!;
      for (const { key, modRevision } of found) records.push({ key: this.#nameOf(key), revision: modRevision });
      if (found.length < limit || records.length >= (page?.limit ?? Number.POSITIVE_INFINITY)) return records;
      from = `${found.at(-1)!.key}\0`;
    }
  }

  /** Lists the records at a single revision. */
  async #list(prefix: string): Promise<{ records: readonly { key: string; revision: bigint }[]; revision: bigint }> {
    const from = this.#prefix + prefix;
    const { found, revision } = await this.#parts.keyspace.txn(
      [],
      [{ kind: 'range', from, within: from, keysOnly: true }],
    );
    const records = found[0]!.map(({ key, modRevision }) => ({ key: this.#nameOf(key), revision: modRevision }));
    return { records, revision };
  }

  async *watch(prefix: string, signal: AbortSignal, need?: 'latest'): AsyncGenerator<Change, void> {
    const known = new Map<string, bigint>();
    const within = this.#prefix + prefix;
    /** All changes up to this revision have been yielded. Undefined if that is unknown. */
    let seen: bigint | undefined;
    while (!signal.aborted) {
      try {
        // For a watch that starts in the past, etcd reads every write since then, and blocks writes meanwhile.
        if (seen === undefined || need === 'latest') {
          const { records, revision } = await this.#list(prefix);
          yield* differences(known, records);
          seen = revision;
        }
        for await (const batch of this.#parts.keyspace.changes(within, seen + 1n, signal)) {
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

/** Yields the differences between `known` and `present`, once per key. */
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
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.#parts = parts;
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
    const put = { kind: 'put', key: own, value: entry, isNewWork: isNewWorkEntry(position) } as const;
    return (await write(this.#parts, conditions, put, under)).succeeded;
  }

  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    // To the server, 0 means unlimited.
    if (limit < 1) return [];
    const within = this.#log(log);
    const range = { kind: 'range', from: within + digits(from), within, limit } as const;
    try {
      return (await this.#parts.keyspace.txn([], [range])).found[0]!.map(({ value }) => value);
    } catch (error) {
      if (limit === 1 || !isTooLarge(error)) throw error;
    }
    const half = Math.floor(limit / 2);
    const first = await this.read(log, from, half);
    return first.length < half ? first : [...first, ...(await this.read(log, from + BigInt(half), limit - half))];
  }

  async readEach(logs: readonly string[], limit: number): Promise<(readonly Uint8Array[])[]> {
    if (limit < 1) return logs.map(() => []);
    const ranges = logs.map((log) => ({ kind: 'range', from: this.#log(log), within: this.#log(log), limit }) as const);
    try {
      return (await this.#parts.keyspace.txn([], ranges)).found.map((entries) => entries.map(({ value }) => value));
    } catch (error) {
      if (!isTooLarge(error)) throw error;
    }
    return Promise.all(logs.map((log) => this.read(log, 0n, limit)));
  }

  async remove(log: string, under?: Fence): Promise<void> {
    const within = this.#log(log);
    await write(this.#parts, [], { kind: 'delete', key: within, within }, under);
  }

  #log(name: string): string {
    return `${this.#parts.prefix}/log/${encodeURIComponent(name)}/`;
  }
}

/** Quorate limits the size of its responses, and etcd the number of operations in a request. */
const isTooLarge = (error: unknown): boolean => {
  const { cause, message = '' } = error as { cause?: { code?: unknown }; message?: string };
  return cause?.code === 'request-too-large' || message.includes('too many operations');
};

/** Zero-pads a position, so that keys sort in log order. */
const digits = (position: bigint): string => String(position).padStart(20, '0');
