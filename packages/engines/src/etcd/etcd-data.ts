import type { ConnectionOptions } from 'node:tls';
import { Code, type EtcdCredentials, JsonCalls, Refusal, translated } from './json-calls.ts';

/** A key as it is, with the lease that it lives by; 0 for none. */
export interface DataItem {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

export type DataChange = ({ readonly kind: 'put' } & DataItem) | { readonly kind: 'delete'; readonly key: Uint8Array };

/** The changes of one revision. */
export interface DataRevision {
  readonly revision: bigint;
  readonly changes: readonly DataChange[];
}

export interface DataRange {
  readonly key: Uint8Array;
  /** The first key after the range; one zero byte for no end. */
  readonly end: Uint8Array;
}

export interface DataPage {
  readonly items: readonly DataItem[];
  /** There are others behind them. */
  readonly more: boolean;
  /** Of the whole range. */
  readonly count: number;
  /** The present one. */
  readonly revision: bigint;
}

export interface EtcdDataOptions {
  readonly endpoints: readonly string[];
  readonly credentials?: EtcdCredentials | undefined;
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

/** A watch without a word is begun again: its connection may have ended without a sign. */
const QUIET_MS = 60_000;

/**
 * All data of an etcd, or of what speaks like one, for those who copy it. Asked twice, every call does the same again. Rejects with `EngineError`; lease
 * ids are exact.
 */
export class EtcdData {
  readonly #calls: JsonCalls;

  constructor({ endpoints, credentials, tls }: EtcdDataOptions) {
    this.#calls = new JsonCalls(endpoints, credentials, tls);
  }

  /** Which cluster it is. */
  async clusterId(): Promise<string> {
    const answer = (await this.#calls.ask('/v3/maintenance/status', {})) as WireHeader;
    return answer.header.cluster_id;
  }

  /** As of `revision`, 0 for the present. `limit` 0: only counts. Undefined when that revision has been compacted. */
  async page({ key, end }: DataRange, revision: bigint, limit: number): Promise<DataPage | undefined> {
    const size = limit === 0 ? { count_only: true } : { limit: String(limit) };
    const request = { key: base64(key), range_end: base64(end), revision: String(revision), ...size };
    const answer = (await this.#calls.ask('/v3/kv/range', request, {}, isCompacted)) as WirePage | undefined;
    if (answer === undefined) return undefined;
    return {
      items: (answer.kvs ?? []).map(itemOf),
      more: answer.more === true,
      count: Number(answer.count ?? 0),
      revision: BigInt(answer.header.revision ?? 0),
    };
  }

  /** Whether one of the keys that are there was written after `revision`. */
  async hasLater({ key, end }: DataRange, revision: bigint): Promise<boolean> {
    const later = { min_mod_revision: String(revision + 1n), keys_only: true, limit: '1' };
    const request = { key: base64(key), range_end: base64(end), ...later };
    const { kvs = [] } = (await this.#calls.ask('/v3/kv/range', request)) as WirePage;
    return kvs.length > 0;
  }

  /** All in one revision. No key may come twice. `isRepeatable`: when a member is silent the next is asked, though the first may still write it later. */
  async write(changes: readonly DataChange[], isRepeatable: boolean = true): Promise<void> {
    await this.#calls.ask('/v3/kv/txn', { success: changes.map(operationOf) }, { isRepeatable });
  }

  /** What it was granted for, in seconds; 0 when it is gone. */
  async leaseSeconds(id: bigint): Promise<number> {
    const answer = (await this.#calls.ask('/v3/lease/timetolive', { ID: String(id) })) as {
      readonly TTL?: string;
      readonly grantedTTL?: string;
    };
    return Number(answer.TTL ?? 0) < 0 ? 0 : Number(answer.grantedTTL ?? 0);
  }

  /** Does nothing when there is one of that id. */
  async grant(id: bigint, seconds: number): Promise<void> {
    const isThere = ({ grpcCode }: Refusal): boolean => grpcCode === Code.failedPrecondition;
    await this.#calls.ask('/v3/lease/grant', { ID: String(id), TTL: String(seconds) }, {}, isThere);
  }

  /** Resolves with the seconds that it has from now on, 0 when it is gone. */
  async keepAlive(id: bigint): Promise<number> {
    const answer = (await this.#calls.ask('/v3/lease/keepalive', { ID: String(id) })) as {
      readonly result?: { readonly TTL?: string };
    };
    return Number(answer.result?.TTL ?? 0);
  }

  /**
   * What happens from the revision `from` on, each revision whole. Undefined says that what comes next was compacted. Ends when its connection does: begin
   * again behind the last one seen.
   */
  async *changes({ key, end }: DataRange, from: bigint, signal: AbortSignal): AsyncGenerator<DataRevision | undefined> {
    const request = { create_request: { key: base64(key), range_end: base64(end), start_revision: String(from) } };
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

const base64 = (value: Uint8Array): string =>
  Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64');
const bytes = (value: string = ''): Uint8Array => Buffer.from(value, 'base64');

const itemOf = ({ key, value, lease = '0' }: WireItem): DataItem => ({
  key: bytes(key),
  value: bytes(value),
  lease: BigInt(lease),
});

function operationOf(change: DataChange): object {
  const key = base64(change.key);
  if (change.kind === 'delete') return { request_delete_range: { key } };
  return { request_put: { key, value: base64(change.value), lease: String(change.lease) } };
}

/** A message has whole revisions, one or several. */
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
