/**
 * Adapts the native client of a Quorate cluster. It is described by its shape, so that none of its code is imported.
 */
import type { KvStore } from '@quorate/cluster/kv';
import { certificateValidityReason } from '@quorate/env';
import { EngineError, type EngineErrorReason, invalid, shown } from '../../runtime/errors/engine-error.ts';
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
import { SMALL_BYTES } from '../support/new-work.ts';

interface StoredKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly lease: number;
}

interface Found {
  readonly revision: number;
  readonly kvs: readonly StoredKey[];
  readonly count?: number;
}

/** The reply to one operation of a transaction. */
export interface Reply {
  readonly kind: string;
  readonly kvs?: readonly StoredKey[];
  readonly succeeded?: boolean;
  readonly responses?: readonly Reply[];
}

interface RangeOptions {
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export type Compare = {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly result: 'equal' | 'greater' | 'less';
} & (
  | { readonly target: 'create' | 'mod'; readonly operand: number }
  | { readonly target: 'value'; readonly operand: Uint8Array }
);

export type Operation =
  | {
      readonly kind: 'txn';
      readonly compare: readonly Compare[];
      readonly success: readonly Operation[];
      readonly failure: readonly Operation[];
    }
  | {
      readonly kind: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly lease: number;
      readonly ignoreLease: boolean;
    }
  | { readonly kind: 'delete-range'; readonly key: Uint8Array; readonly rangeEnd: Uint8Array }
  | ({ readonly kind: 'range'; readonly key: Uint8Array; readonly rangeEnd: Uint8Array } & RangeOptions & {
        readonly sortOrder: 'none' | 'ascend';
        readonly sortTarget: 'key' | 'create';
      });

/** A transaction or a lease grant, as the cluster's protocol has it. */
export type RawRequest =
  | Extract<Operation, { kind: 'txn' }>
  | { readonly kind: 'lease-grant'; readonly id: number; readonly ttlSeconds: number };

/** The part of Quorate's cluster client that the backend uses. `connect()` and `node.client()` return one. */
export interface QuorateClient {
  txn(parts: {
    readonly if: readonly Compare[];
    readonly then: readonly Operation[];
    readonly else: readonly Operation[];
  }): Promise<{
    readonly revision: number;
    readonly succeeded: boolean;
    readonly responses: readonly ({ readonly kind: string } | ({ readonly kind: 'range' } & Found))[];
  }>;
  range(
    keys: Uint8Array | { readonly from: Uint8Array; readonly to: Uint8Array },
    options: RangeOptions & {
      readonly sortBy?: 'create';
      readonly order?: 'descend';
      readonly countOnly?: boolean;
      readonly revision?: number;
    },
  ): Promise<Found>;
  lease(ttlSeconds: number, options: { readonly id: number }): Promise<{ abandon(reason: string): void }>;
  watch(
    keys: { readonly prefix: string },
    options: { readonly fromRevision: number; readonly signal: AbortSignal },
  ): AsyncIterable<{
    readonly revision: number;
    readonly events: readonly { readonly type: 'put' | 'delete'; readonly kv: StoredKey }[];
  }>;
  /** @internal */
  drain?(request: RawRequest): Promise<unknown>;
  kv?(): { readonly store: KvStore };
  readonly cluster: {
    keepLeaseAlive(id: number, options: { readonly timeoutMs: number }): Promise<number>;
    revokeLease(id: number): Promise<void>;
    health?(): Promise<{
      readonly stores: readonly {
        readonly store: string;
        readonly problems: readonly { readonly severity: string; readonly message: string }[];
      }[];
    }>;
  };
}

export class ClientKeyspace implements Keyspace {
  readonly #client: QuorateClient;

  constructor(client: QuorateClient) {
    const { txn, lease, cluster } = (client ?? {}) as Partial<QuorateClient>;
    if (typeof txn !== 'function' || typeof lease !== 'function' || typeof cluster?.keepLeaseAlive !== 'function')
      throw invalid(`client must be the result of await connect() or of node.client(), not ${shown(client)}`);
    this.#client = client;
  }

  async txn(
    conditions: readonly Condition[],
    then: readonly Step[],
    otherwise: readonly Step[] = [],
  ): Promise<TxnAnswer> {
    const reads = then.filter((step) => step.kind === 'range');
    // Use plain reads, because every transaction is written to the log.
    if (conditions.length === 0 && reads.length === then.length) return this.#read(reads);
    const parts = { if: conditions.map(compared), then: then.map(operation), else: otherwise.map(operation) };
    const { revision, succeeded, responses } = await asked(() =>
      this.#client.txn(parts).catch(async (error: unknown) => {
        if (!isFull(error) || this.#client.drain === undefined || (await this.#addsWork(then))) throw error;
        const request = { kind: 'txn', compare: parts.if, success: parts.then, failure: parts.else } as const;
        return drain<Awaited<ReturnType<QuorateClient['txn']>>>(this.#client, request, error);
      }),
    );
    const found = responses.flatMap((response) => ('kvs' in response ? [response.kvs.map(decoded)] : []));
    return { revision: BigInt(revision), succeeded, found };
  }

  async #addsWork(steps: readonly Step[]): Promise<boolean> {
    for (const step of steps) {
      if (step.kind !== 'put' || step.isNewWork !== true) continue;
      const [stored] = (await this.#client.range(bytes(step.key), {})).kvs;
      if (stored === undefined || step.value.length > Math.max(stored.value.length, SMALL_BYTES)) return true;
    }
    return false;
  }

  async #read(ranges: readonly Range[]): Promise<TxnAnswer> {
    const answers = await asked(() =>
      Promise.all(
        ranges.map((range) => {
          const { from, within, sortBy } = range;
          const keys = within === undefined ? bytes(from) : { from: bytes(from), to: endOf(within) };
          return this.#client.range(keys, { ...optionsOf(range), ...(sortBy && { sortBy }) });
        }),
      ),
    );
    const revision = BigInt(Math.min(...answers.map((answer) => answer.revision)));
    return { revision, succeeded: true, found: answers.map(({ kvs }) => kvs.map(decoded)) };
  }

  async grant(id: bigint, ttlSeconds: number): Promise<boolean> {
    try {
      await asked(() =>
        this.#client.lease(ttlSeconds, { id: Number(id) }).then(
          // Otherwise the client would renew the lease indefinitely. The lock's holder decides about renewals.
          (lease) => lease.abandon('the lock holder renews this lease'),
          (error: unknown) => drain(this.#client, { kind: 'lease-grant', id: Number(id), ttlSeconds }, error),
        ),
      );
      return true;
    } catch (error) {
      if (codeOf(error) !== 'lease-exists') throw error;
      return false;
    }
  }

  keepAlive(id: bigint, timeoutMs: number): Promise<number> {
    return asked(() => this.#client.cluster.keepLeaseAlive(Number(id), { timeoutMs: timeoutMs }));
  }

  async revoke(id: bigint): Promise<boolean> {
    try {
      await asked(() => this.#client.cluster.revokeLease(Number(id)));
      return true;
    } catch (error) {
      if (codeOf(error) !== 'lease-not-found') throw error;
      return false;
    }
  }

  async *changes(within: string, from: bigint, signal: AbortSignal): AsyncGenerator<ChangeBatch | undefined> {
    try {
      const batches = this.#client.watch({ prefix: within }, { fromRevision: Number(from), signal });
      for await (const { revision, events } of batches) {
        const changes = events.map(({ type, kv }) => ({
          key: text(kv.key),
          revision: type === 'delete' ? undefined : BigInt(kv.modRevision),
        }));
        yield { revision: BigInt(revision), changes };
      }
    } catch (error) {
      const { code } = error as { code?: unknown };
      if (code === 'compacted') yield undefined;
      else if (!signal.aborted) throw translated(error);
    }
  }
}

const isFull = (error: unknown): boolean => Object(error).code === 'no-space';

/**
 * Repeats a write that the `no-space` alarm has refused as the command `drain`. Only a full cluster ever sees that
 * command, so members of an earlier release matter only then.
 */
export async function drain<T>(client: QuorateClient, request: RawRequest, refusal: unknown): Promise<T> {
  if (!isFull(refusal) || client.drain === undefined) throw refusal;
  return (client.drain(request) as Promise<T>).catch((error: unknown) =>
    Promise.reject(['wrong-protocol', 'unhealthy-cluster'].includes(Object(error).code) ? refusal : error),
  );
}

/** Makes a call of the client, and translates its error. */
export async function asked<T>(call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw translated(error);
  }
}

const codeOf = (error: unknown): unknown => ((error as Error).cause as { code?: unknown } | undefined)?.code;

/** Maps the client's error codes to reasons. */
const REASONS = new Map<unknown, EngineErrorReason>([
  ['permission-denied', 'permission-denied'],
  ['wrong-password', 'login-rejected'],
  ['invalid-token', 'login-rejected'],
  ['not-trusted', 'tls'],
  ['request-too-large', 'too-large'],
  ['no-space', 'no-space'],
]);

/** The client's errors also have a code, `retryable` and `outcome`. */
export function translated(error: unknown): EngineError {
  const { code, message = String(error), retryable, outcome } = (error ?? {}) as Partial<EngineError>;
  const details = { reason: REASONS.get(code), cause: error, ...(outcome && { outcome }) };
  if ((code as string) === 'stopped')
    return new EngineError('refused', `Quorate: ${message}: connect again and create a new coordinator`, details);
  // An expired certificate is transient: it can be renewed, or a clock corrected, without restarting this process.
  const isOutOfDate = (code as string) === 'not-trusted' && certificateValidityReason(message) !== undefined;
  if (isOutOfDate) return new EngineError('unavailable', `Quorate: ${message}`, details);
  // A lease can expire between its grant and the put, and the client opens a new session by itself.
  const isTransient =
    retryable === true || ['timed-out', 'lease-not-found', 'no-space', 'session-expired'].includes(code as string);
  return new EngineError(isTransient ? 'unavailable' : 'refused', `Quorate: ${message}`, details);
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export const bytes = (value: string): Uint8Array => Buffer.from(value);
const rangeEnd = (within: string | undefined): Uint8Array => (within === undefined ? new Uint8Array(0) : endOf(within));
export const text = (value: Uint8Array): string => decoder.decode(value);

function compared({ key, target, result, revision }: Condition): Compare {
  return { key: bytes(key), target, result, operand: Number(revision) };
}

function operation(step: Step): Operation {
  switch (step.kind) {
    case 'put':
      return {
        kind: 'put',
        key: bytes(step.key),
        value: step.value,
        lease: Number(step.lease ?? 0n),
        ignoreLease: step.keepsLease === true,
      };
    case 'delete':
      return { kind: 'delete-range', key: bytes(step.key), rangeEnd: rangeEnd(step.within) };
    case 'range': {
      const { from, within, sortBy } = step;
      const order =
        sortBy === undefined
          ? ({ sortOrder: 'none', sortTarget: 'key' } as const)
          : ({ sortOrder: 'ascend', sortTarget: sortBy } as const);
      return { kind: 'range', key: bytes(from), rangeEnd: rangeEnd(within), ...order, ...optionsOf(step) };
    }
  }
}

function optionsOf({ createRevision, limit, keysOnly }: Range): RangeOptions {
  const exact = createRevision === undefined ? undefined : Number(createRevision);
  return {
    ...(exact !== undefined && { minCreateRevision: exact, maxCreateRevision: exact }),
    ...(limit !== undefined && { limit }),
    ...(keysOnly !== undefined && { keysOnly }),
  };
}

function decoded({ key, value, createRevision, modRevision, lease }: StoredKey): KeyValue {
  return {
    key: text(key),
    value: new Uint8Array(value),
    createRevision: BigInt(createRevision),
    modRevision: BigInt(modRevision),
    lease: BigInt(lease),
  };
}
