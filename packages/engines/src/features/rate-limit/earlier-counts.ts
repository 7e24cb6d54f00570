/**
 * The name of a counter includes its numbers, so a limit whose `max` has changed has several. Earlier releases also
 * stored one without numbers. What these other counters hold is subtracted from a long quota until its window has
 * passed, so that a deployment does not grant the quota twice.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { ConsumeResult, Quota } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { withoutAsyncContext } from '../../runtime/process/async-context.ts';
import { type MaxUse, QuotaHistory, UNCONFIRMED_MS } from './quota-history.ts';

/** Notes when the first counter with numbers was used. No counter without them has grown since. */
const KEY = 'limits/since';
/** A shorter window passes during the deployment. This also allows for the difference between clocks. */
const SHORT_MS = 60_000;
const EMPTY_MAX = 10_000;
/** An earlier counter may free an amount at any time, so a denied call retries after this share of the window. */
const RETRY_SHARE = 0.01;
const RETRY_MIN_MS = 1000;

export interface StoredCounter {
  readonly name: string;
  readonly isBucketed: boolean;
}

/** A quota, or one key of it. */
export interface CountedQuota {
  /** The name of the limit, which is the same for all its keys. */
  readonly limit: string;
  readonly quota: Quota;
  /** Returns the counter for these numbers, or for none. */
  counterOf(numbers: Quota | undefined): StoredCounter;
}

interface EarlierCounter extends StoredCounter {
  readonly quota: Quota;
  /** Its key in the list of empty counters. Undefined while it may still grow. */
  readonly id: string | undefined;
}

/** Whether other counters can count towards such a quota. */
export const hasEarlierCounts = ({ windowMs }: Quota): boolean => windowMs >= SHORT_MS;

export class EarlierCounts {
  readonly #context: Context<unknown>;
  readonly #history: QuotaHistory;
  readonly #empty = new LruMap<true>(EMPTY_MAX);
  #sinceMs: number | undefined;
  #notBefore = Number.NEGATIVE_INFINITY;

  constructor(context: Context<unknown>) {
    this.#context = context;
    this.#history = new QuotaHistory(context);
  }

  /**
   * Calls `send` with the part of the quota that the earlier counters leave.
   *
   * @param timed Applies a timeout to reading them. If it rejects, `send` is not called.
   */
  consume(
    counted: CountedQuota,
    amount: number,
    send: (quota: Quota) => Promise<ConsumeResult>,
    timed: (read: () => Promise<number>) => Promise<number> = (read) => read(),
  ): Promise<ConsumeResult> {
    const { quota } = counted;
    const earlier = this.#countersOf(counted);
    if (Array.isArray(earlier) && earlier.length === 0) return send(quota);
    return timed(() => this.#usedIn(earlier)).then(async (used) => {
      if (used === 0) return send(quota);
      const retryMs = Math.min(SHORT_MS, Math.max(RETRY_MIN_MS, RETRY_SHARE * quota.windowMs));
      const max = quota.max - used;
      if (amount > max) return { waitMs: retryMs, remaining: 0, resetMs: quota.windowMs };
      const result = await send({ ...quota, max });
      return { ...result, waitMs: Math.min(result.waitMs, retryMs) };
    });
  }

  /** The amount that the earlier counters still hold. */
  used(counted: CountedQuota): Promise<number> {
    return this.#usedIn(this.#countersOf(counted));
  }

  async reset(counted: CountedQuota): Promise<void> {
    for (const counter of await this.#countersOf(counted))
      if ((await this.#read(counter)) > 0)
        await this.#context.backend.meters![counter.isBucketed ? 'resetBucketed' : 'reset'](counter.name);
  }

  /** The earlier counters that are not known to be empty. */
  #countersOf(counted: CountedQuota): EarlierCounter[] | Promise<EarlierCounter[]> {
    const { limit, quota } = counted;
    if (!hasEarlierCounts(quota)) return [];
    const others = this.#history.others(limit, quota);
    return others instanceof Promise ? others.then((uses) => this.#list(counted, uses)) : this.#list(counted, others);
  }

  #list({ quota, counterOf }: CountedQuota, uses: readonly MaxUse[]): EarlierCounter[] {
    const { env, backend } = this.#context;
    const { windowMs } = quota;
    const nowMs = env.clock.wall();
    const counters = uses.map(({ max, atMs }): EarlierCounter => {
      const stored = counterOf({ max, windowMs });
      const id = nowMs > atMs + UNCONFIRMED_MS ? `${atMs} ${stored.name}` : undefined;
      return { ...stored, quota: { max, windowMs }, id };
    });
    // The counter without numbers costs a request for each key, and its last minute has passed during the upgrade.
    const mayHaveUnnumbered = backend.isInProcess !== true && windowMs > SHORT_MS;
    if (mayHaveUnnumbered && nowMs <= (this.#sinceMs ?? nowMs) + windowMs + SHORT_MS) {
      this.#learnSince();
      const stored = counterOf(undefined);
      counters.push({ ...stored, quota, id: `${stored.isBucketed} ${windowMs} ${stored.name}` });
    }
    return counters.filter(({ id }) => id === undefined || this.#empty.get(id) === undefined);
  }

  async #usedIn(counters: EarlierCounter[] | Promise<EarlierCounter[]>): Promise<number> {
    const amounts = await Promise.all((await counters).map((counter) => this.#read(counter)));
    return amounts.reduce((sum, amount) => sum + amount, 0);
  }

  async #read({ name, quota, isBucketed, id }: EarlierCounter): Promise<number> {
    const meters = this.#context.backend.meters!;
    const left = isBucketed ? (await meters.consumeBucketed(name, 0, quota)).remaining : await meters.left(name, quota);
    const used = Math.max(0, quota.max - Math.round(left));
    if (used === 0 && id !== undefined) this.#empty.set(id, true);
    return used;
  }

  /** No call waits for this. Until it has succeeded, the earlier counters are read, which is only slower. */
  #learnSince(): void {
    const { env, backend, shutdown } = this.#context;
    if (this.#sinceMs !== undefined || env.clock.monotonic() < this.#notBefore) return;
    this.#notBefore = env.clock.monotonic() + SHORT_MS;
    const records = withTimeouts(env, backend.records);
    const learn = async (): Promise<void> => {
      const [sinceMs, record] = [Math.ceil(env.clock.wall()), await records.get(KEY)];
      if (record === undefined)
        await records.put(KEY, new TextEncoder().encode(JSON.stringify({ format: 1, sinceMs })), 0n);
      this.#sinceMs = record === undefined ? sinceMs : JSON.parse(new TextDecoder().decode(record.value)).sinceMs;
    };
    shutdown.track(withoutAsyncContext(learn)).catch(() => {});
  }
}
