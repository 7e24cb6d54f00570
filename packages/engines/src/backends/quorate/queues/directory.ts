/** Reads and conditional writes under one key prefix, in batches that fit the cluster's limits. */
import { endOf } from '../../keyspace/keyspace.ts';
import { asked, bytes, type Compare, type Operation, type QuorateClient, type Reply, text } from '../client.ts';

/** The most bytes of changes in one request. The cluster accepts 1.5 MiB, and the rest is left for the encoding. */
const REQUEST_MAX_BYTES = 1_400_000;
const OVERHEAD_BYTES = 16;
/**
 * The most changes that `commit` wraps in one nested transaction. The cluster allows 128 operations in a transaction,
 * including those of a transaction nested in it. So `commit` spreads a large request over several nested transactions.
 */
const GROUP_MAX = 50;
const CHANGES_MAX = 500;
/**
 * The most comparisons and operations that the changes of one request may have. The cluster accepts 16,384, and the
 * rest is left for the `guard` and `also` arguments of `commit`.
 */
const OPERATIONS_MAX = 16_000;

/** A nested transaction. It succeeds or fails independently of the others in its request. */
export type Change = Extract<Operation, { kind: 'txn' }>;

export interface Entry {
  /** The key, without the prefix of the directory. */
  readonly key: string;
  readonly value: string;
  readonly revision: number;
}

export interface Page {
  /** The cluster's revision at the time of the read. It includes every write that was acknowledged before the read. */
  readonly revision: number;
  readonly entries: readonly Entry[];
  /** The number of keys in the range, regardless of the limit. */
  readonly count: number;
}

export interface ScanOptions {
  /** The most entries to return. With 0, the keys are only counted. */
  readonly limit: number;
  /** The bounds of the scan, as the part of a key after the prefix. `from` is inclusive, and `to` is exclusive. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly isReversed?: boolean;
  /** Orders the keys by when they were created. Keys that one request has created are ordered by name. */
  readonly isByAge?: boolean;
  /** Reads the state at this revision instead of the latest. */
  readonly revision?: number;
}

export const change = (
  compare: readonly Compare[],
  success: readonly Operation[],
  failure: readonly Operation[] = [],
): Change => ({ kind: 'txn', compare, success, failure });

function sizeOf(operation: Operation): number {
  if (operation.kind !== 'txn')
    return OVERHEAD_BYTES + operation.key.length + (operation.kind === 'put' ? operation.value.length : 0);
  let sizeBytes = 0;
  for (const { key } of operation.compare) sizeBytes += OVERHEAD_BYTES + key.length;
  for (const each of operation.success) sizeBytes += sizeOf(each);
  for (const each of operation.failure) sizeBytes += sizeOf(each);
  return sizeBytes;
}

function countOf(operation: Operation): number {
  if (operation.kind !== 'txn') return 1;
  let count = 1 + operation.compare.length;
  for (const each of operation.success) count += countOf(each);
  for (const each of operation.failure) count += countOf(each);
  return count;
}

/** The fraction of a request's capacity that a change uses, in bytes or in operations, whichever is greater. */
const shareOf = (operation: Operation): number =>
  Math.max(sizeOf(operation) / REQUEST_MAX_BYTES, countOf(operation) / OPERATIONS_MAX);

export const fitsInRequest = (operation: Operation): boolean => shareOf(operation) <= 1;

function inParts<T>(items: readonly T[], countMax: number, share: (item: T) => number = () => 0): T[][] {
  const parts: T[][] = [];
  let used = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const itemShare = share(item);
    used += itemShare;
    if (used <= 1 && parts.at(-1)!.length < countMax) parts.at(-1)!.push(item);
    else {
      parts.push([item]);
      used = itemShare;
    }
  }
  return parts;
}

/** Splits changes into lists that each fit into one request. */
export const inRequests = (changes: readonly Change[]): Change[][] => inParts(changes, CHANGES_MAX, shareOf);

/** The outcome of a request whose guard (its top-level comparisons) has succeeded. */
export interface Committed {
  /** The revision of its writes. */
  readonly revision: number;
  /** The reply to each change. */
  readonly replies: readonly Reply[];
}

const EMPTY = new Uint8Array(0);

export class Directory {
  readonly #client: QuorateClient;
  readonly #prefix: string;

  constructor(client: QuorateClient, prefix: string) {
    this.#client = client;
    this.#prefix = prefix;
  }

  async get(key: string): Promise<Entry | undefined> {
    const [found] = (await asked(() => this.#client.range(this.#bytes(key), {}))).kvs;
    return found && { key, value: text(found.value), revision: found.modRevision };
  }

  /** Reads keys that start with `prefix`. */
  async scan(prefix: string, { limit, from = '', to, isReversed, isByAge, revision: at }: ScanOptions): Promise<Page> {
    const end = to === undefined ? endOf(this.#prefix + prefix) : this.#bytes(prefix + to);
    const options = {
      ...(limit === 0 ? { countOnly: true } : { limit }),
      ...(isReversed && { order: 'descend' as const }),
      ...(isByAge && { sortBy: 'create' as const }),
      ...(at !== undefined && { revision: at }),
    };
    const range = { from: this.#bytes(prefix + from), to: end };
    const { revision, kvs, count = 0 } = await asked(() => this.#client.range(range, options));
    const entries = kvs.map(({ key, value, modRevision }) => ({
      key: text(key).slice(this.#prefix.length),
      value: text(value),
      revision: modRevision,
    }));
    return { revision, entries, count };
  }

  /**
   * Sends one atomic request. If a comparison in `guard` fails, it writes nothing and returns undefined.
   *
   * @param changes Nested transactions, each with its own conditions. They must fit into one request: see
   * {@link inRequests}.
   * @param also Further operations, which are applied whenever `guard` succeeds.
   */
  async commit(
    guard: readonly Compare[],
    changes: readonly Change[],
    also: readonly Operation[] = [],
  ): Promise<Committed | undefined> {
    const groups = inParts(changes, GROUP_MAX).map((group) => change([], group));
    const parts = { if: guard, then: [...groups, ...also], else: [] };
    const { succeeded, responses, revision } = await asked(() => this.#client.txn(parts));
    return succeeded ? { revision, replies: responses.flatMap((group: Reply) => group.responses ?? []) } : undefined;
  }

  /** Watches the keys that start with `key`, and yields once for each batch of changes after `revision`. */
  async *changes(key: string, revision: number, signal: AbortSignal): AsyncGenerator<void, void> {
    for await (const _ of this.values(key, revision, signal)) yield;
  }

  /** Watches the keys that start with `key`, and yields the new values for each batch of changes after `revision`. */
  async *values(key: string, revision: number, signal: AbortSignal): AsyncGenerator<string[], void> {
    for await (const entries of this.entries(key, revision, signal)) yield entries.map(({ value }) => value);
  }

  /**
   * Watches the keys that start with `prefix`, and yields their changes after `revision` in batches. The entry of a
   * deleted key has the revision 0.
   */
  async *entries(prefix: string, revision: number, signal: AbortSignal): AsyncGenerator<Entry[], void> {
    const batches = this.#client.watch({ prefix: this.#prefix + prefix }, { fromRevision: revision + 1, signal });
    for await (const { events } of batches)
      yield events.map(({ type, kv }) => ({
        key: text(kv.key).slice(this.#prefix.length),
        value: text(kv.value),
        revision: type === 'put' ? kv.modRevision : 0,
      }));
  }

  /** Returns a comparison that succeeds if the key was last written at `revision`. A missing key has the revision 0. */
  isAt(key: string, revision: number): Compare {
    return { key: this.#bytes(key), target: 'mod', result: 'equal', operand: revision };
  }

  /** Returns a comparison that succeeds unless a key that starts with `prefix` was written after `revision`. */
  noneAfter(prefix: string, revision: number): Compare {
    const rangeEnd = endOf(this.#prefix + prefix);
    return { key: this.#bytes(prefix), rangeEnd, target: 'mod', result: 'less', operand: revision + 1 };
  }

  exists(key: string): Compare {
    return { key: this.#bytes(key), target: 'mod', result: 'greater', operand: 0 };
  }

  /** Returns comparisons that succeed if the key exists and its value sorts strictly between `low` and `high`. */
  isBetween(key: string, low: string, high: string): Compare[] {
    return [
      { key: this.#bytes(key), target: 'value', result: 'greater', operand: bytes(low) },
      { key: this.#bytes(key), target: 'value', result: 'less', operand: bytes(high) },
    ];
  }

  put(key: string, value: string): Operation {
    return {
      kind: 'put',
      key: this.#bytes(key),
      value: value === '' ? EMPTY : bytes(value),
      lease: 0,
      ignoreLease: false,
    };
  }

  read(key: string): Operation {
    return { kind: 'range', key: this.#bytes(key), rangeEnd: EMPTY, sortOrder: 'none', sortTarget: 'key' };
  }

  delete(key: string): Operation {
    return { kind: 'delete-range', key: this.#bytes(key), rangeEnd: EMPTY };
  }

  deleteAll(prefix: string): Operation {
    return { kind: 'delete-range', key: this.#bytes(prefix), rangeEnd: endOf(this.#prefix + prefix) };
  }

  /** Deletes the keys that start with `prefix` and sort before `prefix + to`. */
  deleteBefore(prefix: string, to: string): Operation {
    return { kind: 'delete-range', key: this.#bytes(prefix), rangeEnd: this.#bytes(prefix + to) };
  }

  #bytes(key: string): Uint8Array {
    return bytes(this.#prefix + key);
  }
}
