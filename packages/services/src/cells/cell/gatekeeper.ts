/**
 * Decides whether this cell serves a tenant, from the cell's own database alone.
 *
 * There are two checks. Admission reads the ownership row without a lock, so that most refusals come before the handler
 * runs. The guard share-locks the row inside the application's transaction, and is what makes a move safe: the write
 * that fences a tenant waits for every guarded transaction, in any process.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { EngineEnv } from '@quorate/engines';
import { withTimeout } from '@quorate/engines/internal';
import { partitionOf } from '@quorate/patterns/partitioning';
import type { CellStore } from '../ownership/cell-store.ts';
import { type Ownership, ownershipIn, refusalOf } from '../ownership/ownership.ts';
import type { CellRefusal } from '../protocol.ts';
import { WrongCellError } from './wrong-cell-error.ts';

/** How long admission reuses a row. A mover waits this long for every process to see that a tenant is paused. */
export const ADMISSION_CACHE_MS = 50;
const READ_TIMEOUT_MS = 5000;

export interface AdmittedRequest {
  readonly tenant: string;
  /** Tells the router, through the response, that it may replay the request. */
  readonly mark: (refusal: CellRefusal) => void;
  /**
   * The first guard to finish decides. If it passed, the request may have committed something and is never replayed. If
   * it refused, the request will be replayed, so every other guard of this attempt must refuse too.
   */
  verdict: 'passed' | CellRefusal | undefined;
  /**
   * Set when the response has ended. The async context outlives it in whatever the request has opened, such as a pooled
   * connection whose callbacks later serve other tenants.
   */
  hasEnded: boolean;
}

export const admittedRequest = (tenant: string, mark: AdmittedRequest['mark']): AdmittedRequest => ({
  tenant,
  mark,
  verdict: undefined,
  hasEnded: false,
});

/** The current request of each gatekeeper. They share one storage, because each storage slows down every promise. */
const requests = new AsyncLocalStorage<ReadonlyMap<object, AdmittedRequest>>();

export class Gatekeeper<Tx> {
  readonly refusals: Record<CellRefusal['kind'], number> = { moving: 0, moved: 0 };
  readonly #store: CellStore<Tx>;
  readonly #env: EngineEnv;
  /** At most one entry per bucket. */
  readonly #cache = new Map<number, { readonly until: number; readonly row: Promise<Ownership> }>();
  #buckets: number | undefined;

  constructor(store: CellStore<Tx>, env: EngineEnv) {
    this.#store = store;
    this.#env = env;
  }

  /** Returns undefined if a new request for the tenant may start. */
  async admit(tenant: string): Promise<CellRefusal | undefined> {
    this.#buckets ??= (await this.#cached(0)).buckets;
    const ownership = await this.#cached(partitionOf(tenant, this.#buckets));
    const refusal = refusalOf(ownership, tenant, false);
    if (refusal !== undefined) this.refusals[refusal.kind] += 1;
    return refusal;
  }

  /** Runs code of an admitted request, so that its guards can find it. */
  serve<T>(request: AdmittedRequest, handler: () => T): T {
    return requests.run(new Map(requests.getStore()).set(this, request), handler);
  }

  /** The request of the current async context, until its response has ended. */
  get current(): AdmittedRequest | undefined {
    const request = requests.getStore()?.get(this);
    return request?.hasEnded === false ? request : undefined;
  }

  async guard(tx: Tx, tenant: string, request: AdmittedRequest | undefined = this.current): Promise<void> {
    // Read through `tx`, because the callers' transactions may occupy every connection of the pool.
    this.#buckets ??= ownershipIn(await this.#store.readLocked(tx, 0)).buckets;
    const ownership = ownershipIn(await this.#store.readLocked(tx, partitionOf(tenant, this.#buckets)));
    const isAdmitted = request?.tenant === tenant;
    const found = refusalOf(ownership, tenant, isAdmitted);
    if (request !== undefined && (isAdmitted || found === undefined)) request.verdict ??= found ?? 'passed';
    const replayed = request?.verdict === 'passed' ? undefined : request?.verdict;
    const refusal = replayed ?? found;
    if (refusal === undefined) return;
    if (replayed !== undefined) request?.mark(replayed);
    this.refusals[refusal.kind] += 1;
    throw new WrongCellError(ownership.cell, tenant, refusal, replayed !== undefined);
  }

  #cached(bucket: number): Promise<Ownership> {
    const now = this.#env.clock.monotonic();
    const entry = this.#cache.get(bucket);
    if (entry !== undefined && now < entry.until) return entry.row;
    const read = (): Promise<Ownership> => this.#store.read(bucket).then(ownershipIn);
    const row = withTimeout(this.#env, READ_TIMEOUT_MS, 'reading the ownership table', read);
    this.#cache.set(bucket, { until: now + ADMISSION_CACHE_MS, row });
    return row;
  }
}
