import type { ConnectionOptions } from 'node:tls';
import { Code, type EtcdCredentials, JsonCalls, Refusal, translated } from './json-calls.ts';

/** A key, its value, and the id of its lease (`0n` for none). */
export interface DataItem {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

/** A put or a delete of one key. */
export type DataChange = ({ readonly kind: 'put' } & DataItem) | { readonly kind: 'delete'; readonly key: Uint8Array };

/** The changes of one revision. */
export interface DataRevision {
  readonly revision: bigint;
  readonly changes: readonly DataChange[];
}

/** A range of keys. */
export interface DataRange {
  /** The first key of the range. */
  readonly key: Uint8Array;
  /** The first key after the range, or a single zero byte for an open end. */
  readonly end: Uint8Array;
}

/** One page of a range read. */
export interface DataPage {
  /** The keys of this page. */
  readonly items: readonly DataItem[];
  /** Whether more keys follow. */
  readonly more: boolean;
  /** The number of keys in the whole range. */
  readonly count: number;
  /** The cluster's current revision. */
  readonly revision: bigint;
}

/** Connection options of {@link EtcdData} and `EtcdUsers`. */
export interface EtcdDataOptions {
  /** Client URLs of the members, such as `http://127.0.0.1:2379`. Required. */
  readonly endpoints: readonly string[];
  /** The user to log in as. None by default. */
  readonly credentials?: EtcdCredentials | undefined;
  /** TLS options as for `tls.connect`: `ca`, and `cert` and `key` if the server requires client certificates. */
  readonly tls?: ConnectionOptions | undefined;
}

interface WireItem {
  readonly key: string;
  readonly value?: string;
  readonly lease?: string;
  readonly mod_revision?: string;
}
interface WireHeader {
  readonly header: { readonly revision?: string; readonly cluster_id: string };
}
interface WirePage extends WireHeader {
  readonly kvs?: readonly WireItem[];
  readonly more?: boolean;
  readonly count?: string;
}
interface WireWatch {
  readonly error?: { readonly grpc_code?: number; readonly code?: number; readonly message?: string } | string;
  readonly message?: string;
  readonly result?: {
    readonly header: { readonly revision?: string };
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly compact_revision?: string;
    readonly cancel_reason?: string;
    readonly events?: readonly { readonly type?: string; readonly kv: WireItem }[];
  };
}

/** A watch is restarted after this much silence, because its connection may have died unnoticed. */
const QUIET_MS = 60_000;

/**
 * Raw access to the keys and leases of an etcd-compatible cluster, for migration tools. Calls are idempotent and reject
 * with an `EngineError`. Lease ids keep their full 64-bit precision.
 */
export class EtcdData {
  readonly #calls: JsonCalls;

  constructor({ endpoints, credentials, tls }: EtcdDataOptions) {
    this.#calls = new JsonCalls(endpoints, credentials, tls);
  }

  /** Returns the id of the cluster. */
  async clusterId(): Promise<string> {
    const answer = (await this.#calls.ask('/v3/maintenance/status', {})) as WireHeader;
    return answer.header.cluster_id;
  }

  /**
   * Reads up to `limit` keys at `revision` (`0n` for the current one). A `limit` of 0 only counts. Returns undefined if
   * the revision has been compacted.
   */
  async page({ key, end }: DataRange, revision: bigint, limit: number): Promise<DataPage | undefined> {
    const size = limit === 0 ? { count_only: true } : { limit: String(limit) };
    const request = { key: key.toBase64(), range_end: end.toBase64(), revision: String(revision), ...size };
    const answer = (await this.#calls.ask('/v3/kv/range', request, {}, isCompacted)) as WirePage | undefined;
    if (answer === undefined) return undefined;
    return {
      items: (answer.kvs ?? []).map(itemOf),
      more: answer.more === true,
      count: Number(answer.count ?? 0),
      revision: BigInt(answer.header.revision ?? 0),
    };
  }

  /** Returns whether any existing key in the range was written after `revision`. */
  async hasLater({ key, end }: DataRange, revision: bigint): Promise<boolean> {
    const later = { min_mod_revision: String(revision + 1n), keys_only: true, limit: '1' };
    const request = { key: key.toBase64(), range_end: end.toBase64(), ...later };
    const { kvs = [] } = (await this.#calls.ask('/v3/kv/range', request)) as WirePage;
    return kvs.length > 0;
  }

  /**
   * Applies the changes in one revision. Each key may appear once. With `isRepeatable` (the default), the request is
   * resent to the next member after a timeout, although the first member may still apply it later.
   */
  async write(changes: readonly DataChange[], isRepeatable: boolean = true): Promise<void> {
    await this.#calls.ask('/v3/kv/txn', { success: changes.map(operationOf) }, { isRepeatable });
  }

  /** Returns the TTL that a lease was granted with, in seconds, or 0 if it no longer exists. */
  async leaseSeconds(id: bigint): Promise<number> {
    const answer = (await this.#calls.ask('/v3/lease/timetolive', { ID: String(id) })) as {
      readonly TTL?: string;
      readonly grantedTTL?: string;
    };
    return Number(answer.TTL ?? 0) < 0 ? 0 : Number(answer.grantedTTL ?? 0);
  }

  /** Grants a lease with the given id. Does nothing if it exists. */
  async grant(id: bigint, seconds: number): Promise<void> {
    const isThere = ({ grpcCode }: Refusal): boolean => grpcCode === Code.failedPrecondition;
    await this.#calls.ask('/v3/lease/grant', { ID: String(id), TTL: String(seconds) }, {}, isThere);
  }

  /** Renews a lease. Returns its new TTL in seconds, or 0 if it no longer exists. */
  async keepAlive(id: bigint): Promise<number> {
    const answer = (await this.#calls.ask('/v3/lease/keepalive', { ID: String(id) })) as {
      readonly result?: { readonly TTL?: string };
    };
    return Number(answer.result?.TTL ?? 0);
  }

  /**
   * Yields whole revisions, starting at `from`. Yields undefined if the next one has been compacted. Ends when the
   * connection closes; call it again with the revision after the last one received.
   */
  async *changes({ key, end }: DataRange, from: bigint, signal: AbortSignal): AsyncGenerator<DataRevision | undefined> {
    const request = {
      create_request: { key: key.toBase64(), range_end: end.toBase64(), start_revision: String(from) },
    };
    for await (const line of this.#calls.follow('/v3/watch', request, QUIET_MS, signal)) {
      const { result, error, message = '' } = JSON.parse(line) as WireWatch;
      if (typeof error === 'object')
        throw translated(new Refusal(error.grpc_code ?? error.code ?? 0, error.message ?? message));
      if (result === undefined) throw translated(new Refusal(0, message));
      if (result.canceled === true) {
        if (result.compact_revision === undefined) throw translated(new Refusal(0, result.cancel_reason ?? 'canceled'));
        yield undefined;
        return;
      }
      yield* revisionsOf(result.events ?? []);
    }
  }
}

const isCompacted = ({ grpcCode, message }: Refusal): boolean =>
  grpcCode === Code.outOfRange && /has been compacted/.test(message);

const bytes = (value: string = ''): Uint8Array => Buffer.from(value, 'base64');

const itemOf = ({ key, value, lease = '0' }: WireItem): DataItem => ({
  key: bytes(key),
  value: bytes(value),
  lease: BigInt(lease),
});

function operationOf(change: DataChange): object {
  const key = change.key.toBase64();
  if (change.kind === 'delete') return { request_delete_range: { key } };
  return { request_put: { key, value: change.value.toBase64(), lease: String(change.lease) } };
}

/** Splits a watch response, which contains one or more whole revisions. */
function* revisionsOf(events: NonNullable<NonNullable<WireWatch['result']>['events']>): Generator<DataRevision> {
  let revision = 0n;
  let changes: DataChange[] = [];
  for (const { type, kv } of events) {
    const at = BigInt(kv.mod_revision ?? 0);
    if (at !== revision && changes.length > 0) {
      yield { revision, changes };
      changes = [];
    }
    revision = at;
    changes.push(type === 'DELETE' ? { kind: 'delete', key: bytes(kv.key) } : { kind: 'put', ...itemOf(kv) });
  }
  if (changes.length > 0) yield { revision, changes };
}
