/**
 * etcd's JSON gateway, which every member since 3.4 serves beside gRPC. 64-bit numbers are strings, bytes are base64,
 * and zero values are omitted.
 */
import type { ConnectionOptions } from 'node:tls';
import {
  type ChangeBatch,
  type Condition,
  endOf,
  type Keyspace,
  type KeyValue,
  type Range,
  type Step,
  type TxnAnswer,
} from '../keyspace/keyspace.ts';
import { Code, type EtcdCredentials, JsonCalls, type Refusal } from './json-calls.ts';

interface WireKeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision: string;
  readonly lease?: string;
}
interface WireTxn {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: { readonly kvs?: readonly WireKeyValue[] } }[];
}
interface WireWatch {
  readonly result?: {
    readonly canceled?: boolean;
    readonly compact_revision?: string;
    readonly events?: readonly { readonly type?: string; readonly kv: WireKeyValue }[];
  };
}

/** A watch is restarted after this much silence, because its connection may have died unnoticed. */
const QUIET_MS = 60_000;

export class JsonKeyspace implements Keyspace {
  readonly #calls: JsonCalls;
  #isFindingWay = false;

  constructor(endpoints: readonly string[], credentials?: EtcdCredentials, tls?: ConnectionOptions) {
    this.#calls = new JsonCalls(endpoints, credentials, tls);
  }

  checkOneCluster(): Promise<void> {
    return this.#calls.checkOneCluster();
  }

  disconnect(): void {
    this.#calls.disconnect();
  }

  async txn(
    conditions: readonly Condition[],
    then: readonly Step[],
    otherwise: readonly Step[] = [],
    timeoutMs?: number,
  ): Promise<TxnAnswer> {
    const isRead = [...then, ...otherwise].every(({ kind }) => kind === 'range');
    const request = {
      compare: conditions.map(encodedCondition),
      success: then.map(encoded),
      failure: otherwise.map(encoded),
    };
    const answer = (await this.#calls.ask('/v3/kv/txn', request, { isRepeatable: isRead, timeoutMs })) as WireTxn;
    const ranges = (answer.responses ?? []).flatMap(({ response_range }) => (response_range ? [response_range] : []));
    return {
      succeeded: answer.succeeded === true,
      revision: BigInt(answer.header.revision),
      found: ranges.map(({ kvs = [] }) => kvs.map(decoded)),
    };
  }

  async grant(id: bigint, ttlSeconds: number): Promise<boolean> {
    const isThere = (error: Refusal): boolean => error.grpcCode === Code.failedPrecondition;
    const request = { ID: String(id), TTL: String(ttlSeconds) };
    return (await this.#calls.ask('/v3/lease/grant', request, {}, isThere)) !== undefined;
  }

  async keepAlive(id: bigint, timeoutMs: number): Promise<number> {
    const answer = await this.#calls.ask('/v3/lease/keepalive', { ID: String(id) }, { timeoutMs });
    return Number((answer as { result?: { TTL?: string } }).result?.TTL ?? 0);
  }

  async revoke(id: bigint): Promise<boolean> {
    const isGone = (error: Refusal): boolean => error.grpcCode === Code.notFound;
    return (await this.#calls.ask('/v3/lease/revoke', { ID: String(id) }, {}, isGone)) !== undefined;
  }

  async *changes(within: string, from: bigint, signal: AbortSignal): AsyncGenerator<ChangeBatch | undefined> {
    const range = { key: base64(within), range_end: endOf(within).toString('base64') };
    const request = { create_request: { ...range, start_revision: String(from) } };
    for await (const { result } of this.#watch(request, range.key, signal)) {
      if (result === undefined || result.canceled === true) {
        if (result?.compact_revision !== undefined) yield undefined;
        return;
      }
      const { events = [] } = result;
      const changes = events.map(({ type, kv }) => ({
        key: text(kv.key),
        revision: type === 'DELETE' ? undefined : BigInt(kv.mod_revision),
      }));
      // The header has the latest revision, even while older events arrive in batches of a thousand.
      if (changes.length > 0) yield { revision: BigInt(events.at(-1)!.kv.mod_revision), changes };
    }
  }

  /**
   * Only an ordinary request fails over and logs in again. So a watch that cannot start reads `key`, to prepare the
   * next watch.
   */
  async *#watch(request: object, key: string, signal: AbortSignal): AsyncGenerator<WireWatch> {
    let hasBegun = false;
    try {
      for await (const line of this.#calls.follow('/v3/watch', request, QUIET_MS, signal)) {
        const answer = JSON.parse(line) as WireWatch;
        hasBegun ||= answer.result !== undefined && answer.result.canceled !== true;
        yield answer;
      }
    } finally {
      if (!hasBegun && !signal.aborted) void this.#findWay(key);
    }
  }

  async #findWay(key: string): Promise<void> {
    if (this.#isFindingWay) return;
    this.#isFindingWay = true;
    await this.#calls.ask('/v3/kv/range', { key, count_only: true }).catch(() => {});
    this.#isFindingWay = false;
  }
}

const base64 = (value: string | Uint8Array): string => Buffer.from(value as string).toString('base64');
const bytes = (value: string = ''): Uint8Array => new Uint8Array(Buffer.from(value, 'base64'));
const text = (value: string): string => Buffer.from(value, 'base64').toString('utf8');

function encodedCondition({ key, target, result, revision }: Condition): object {
  const operand = { [`${target}_revision`]: String(revision) };
  return { key: base64(key), target: target.toUpperCase(), result: result.toUpperCase(), ...operand };
}

function encoded(step: Step): object {
  switch (step.kind) {
    case 'put': {
      const { key, value, lease = 0n, keepsLease = false } = step;
      return {
        request_put: { key: base64(key), value: base64(value), lease: String(lease), ignore_lease: keepsLease },
      };
    }
    case 'delete':
      return { request_delete_range: { key: base64(step.key), ...rangeEnd(step.within) } };
    case 'range':
      return { request_range: encodedRange(step) };
  }
}

const rangeEnd = (within: string | undefined): object =>
  within === undefined ? {} : { range_end: endOf(within).toString('base64') };

function encodedRange({ from, within, createRevision, sortBy, limit, keysOnly }: Range): object {
  const exact = createRevision === undefined ? undefined : String(createRevision);
  return {
    key: base64(from),
    ...rangeEnd(within),
    ...(exact !== undefined && { min_create_revision: exact, max_create_revision: exact }),
    ...(sortBy !== undefined && { sort_target: 'CREATE', sort_order: 'ASCEND' }),
    ...(limit !== undefined && { limit: String(limit) }),
    ...(keysOnly !== undefined && { keys_only: keysOnly }),
  };
}

function decoded({ key, value, create_revision = '0', mod_revision, lease = '0' }: WireKeyValue): KeyValue {
  return {
    key: text(key),
    value: bytes(value),
    createRevision: BigInt(create_revision),
    modRevision: BigInt(mod_revision),
    lease: BigInt(lease),
  };
}
