/**
 * Earlier releases stored the counter of a limit without its numbers. What such a counter holds is subtracted from a
 * long quota until its window has passed, so that an upgrade does not grant the quota twice.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { ConsumeResult, Quota } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { withoutAsyncContext } from '../../runtime/process/async-context.ts';

/** Notes when the first counter with numbers was used. No earlier counter has grown since. */
const KEY = 'limits/since';
/** A shorter window passes during the upgrade. This also allows for the difference between clocks. */
const SHORT_MS = 60_000;
const EMPTY_MAX = 10_000;
/** The earlier counter may free an amount at any time. */
const RETRY_MS = 1000;

/** A counter as an earlier release has stored it. */
export interface EarlierCounter {
  readonly name: string;
  readonly quota: Quota;
  readonly isBucketed: boolean;
}

export class EarlierCounts {
  readonly #context: Context<unknown>;
  readonly #empty = new LruMap<true>(EMPTY_MAX);
  #sinceMs: number | undefined;
  #notBefore = Number.NEGATIVE_INFINITY;

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Calls `send` with the part of the quota that the earlier counter leaves. */
  consume(
    earlier: EarlierCounter,
    amount: number,
    send: (quota: Quota) => Promise<ConsumeResult>,
  ): Promise<ConsumeResult> {
    const { quota } = earlier;
    if (!this.#mayHold(earlier)) return send(quota);
    return this.used(earlier).then(async (used) => {
      if (used === 0) return send(quota);
      const max = quota.max - used;
      if (amount > max) return { waitMs: RETRY_MS, remaining: 0, resetMs: quota.windowMs };
      const result = await send({ ...quota, max });
      return { ...result, waitMs: Math.min(result.waitMs, RETRY_MS) };
    });
  }

  /** The amount that the earlier counter still holds. */
  async used(earlier: EarlierCounter): Promise<number> {
    if (!this.#mayHold(earlier)) return 0;
    this.#learnSince();
    const [{ name, quota, isBucketed }, meters] = [earlier, this.#context.backend.meters!];
    const left = isBucketed ? (await meters.consumeBucketed(name, 0, quota)).remaining : await meters.left(name, quota);
    const used = Math.max(0, quota.max - Math.round(left));
    if (used === 0) this.#empty.set(idOf(earlier), true);
    return used;
  }

  async reset(earlier: EarlierCounter): Promise<void> {
    if ((await this.used(earlier)) === 0) return;
    await this.#context.backend.meters![earlier.isBucketed ? 'resetBucketed' : 'reset']?.(earlier.name);
  }

  /** Whether any earlier counter can still count towards such a quota. */
  appliesTo({ windowMs }: Quota): boolean {
    const { env, backend } = this.#context;
    if (windowMs <= SHORT_MS || backend.isInProcess === true) return false;
    return this.#sinceMs === undefined || env.clock.wall() <= this.#sinceMs + windowMs + SHORT_MS;
  }

  #mayHold(earlier: EarlierCounter): boolean {
    return this.appliesTo(earlier.quota) && this.#empty.get(idOf(earlier)) === undefined;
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

const idOf = ({ name, quota, isBucketed }: EarlierCounter): string => `${isBucketed} ${quota.windowMs} ${name}`;
