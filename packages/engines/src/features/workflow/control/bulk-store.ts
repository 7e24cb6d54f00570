/** A `RunStore` for `cancelAll()` and `redriveAll()`, which merges the concurrent requests for many runs. */
import { Batcher } from '@quorate/env/async';
import type { JobReopening, UnclaimedEnd } from '../../../ports/journal-store.ts';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { BATCH } from '../storage/format/records.ts';
import { RunStore } from '../storage/run-store.ts';

/** A job whose payload or result is longer than this gets its own requests, instead of joining a batch. */
const VALUE_MAX_LENGTH = 16_000;
const MERGING = { ...BATCH, isolates: (error: unknown): boolean => !isTransient(error) };

/**
 * Returns one boolean per item, of which the first `count` are true. The store reports only how many jobs it has
 * changed, not which. That is enough, because the caller only counts the true results.
 */
const asMany = (items: readonly unknown[], count: number): boolean[] => items.map((_, at) => at < count);

export class BulkRunStore extends RunStore {
  readonly #jobs = new Batcher({
    ...MERGING,
    send: async (ids: readonly string[]) => {
      const jobs = await this.call(() => this.port.get(this.queue, ids, VALUE_MAX_LENGTH));
      return ids.map((id) => jobs.find((job) => job.id === id));
    },
  });
  readonly #ends = new Batcher({
    ...MERGING,
    send: async (ends: readonly UnclaimedEnd[]) => {
      const count = await this.call(() => this.port.cancelEach!(this.queue, ends));
      return ends.map(() => count > 0);
    },
  });
  readonly #redrives = new Batcher({
    ...MERGING,
    send: async (ids: readonly string[]) =>
      asMany(ids, await this.call(() => this.port.redrive(this.queue, ids, this.seen?.condition))),
  });
  readonly #reopenings = new Batcher({
    ...MERGING,
    send: async (all: readonly JobReopening[]) =>
      asMany(all, await this.call(() => this.port.reopenEach!(this.queue, all, this.seen?.condition))),
  });

  constructor({ context, workflow, timeoutMs, seen }: RunStore) {
    super(context, workflow, timeoutMs, seen);
  }

  override async job(id: string): Promise<StoredQueueJob | undefined> {
    const job = await this.#jobs.add(id);
    return job?.isAbridged ? super.job(id) : job;
  }

  override endUnclaimed(end: UnclaimedEnd): Promise<boolean> {
    const joins = this.port.cancelEach !== undefined && end.result.length <= VALUE_MAX_LENGTH;
    return joins ? this.#ends.add(end, end.result.length) : super.endUnclaimed(end);
  }

  override redrive(id: string): Promise<boolean> {
    return this.#redrives.add(id);
  }

  override reopen(reopening: JobReopening): Promise<boolean> {
    const length = reopening.before.length + reopening.data.length;
    const joins = this.port.reopenEach !== undefined && length <= VALUE_MAX_LENGTH;
    return joins ? this.#reopenings.add(reopening, length) : super.reopen(reopening);
  }
}
