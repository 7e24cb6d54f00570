/** Merges the journal writes and the reads of concurrent runs into shared requests. */
import { Batcher } from '@quorate/env/async';
import type { JournalRead, JournalStore, JournalWrite } from '../../../ports/journal-store.ts';
import type { QueueStore, StoredQueueJob } from '../../../ports/queue-store.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { BATCH } from './format/records.ts';

export const JOBS_PER_READ = 100;
/**
 * The maximum size of a payload or result in a batched read of jobs. A job that exceeds it is read again in a separate
 * request.
 */
const BATCHED_VALUE_MAX_BYTES = 2 ** 16;

/** The records that one request has found for one read. */
export interface Records {
  readonly records: readonly string[];
  readonly isComplete: boolean;
  /**
   * True if the store found no unfinished job for this run in the workflow's signal queue. The store checks this only
   * for a read that names that queue as its `keyQueue`.
   */
  readonly isWithoutKeyJobs: boolean;
}

/** The part of a run store that the batches use. */
interface Store {
  readonly port: QueueStore<unknown> & JournalStore<unknown>;
  readonly queue: string;
  readonly signalQueue: { readonly name: string };
  request<T>(send: () => Promise<T>): Promise<T>;
  job(id: string): Promise<StoredQueueJob | undefined>;
}

export class RunBatches {
  readonly appends: Batcher<JournalWrite & { readonly ttlMs: number }, number | undefined>;
  readonly reads: Batcher<JournalRead, Records>;
  readonly payloads: Batcher<string, string | undefined>;
  readonly relayTimes: Batcher<string, number | undefined>;
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
    // With two requests in flight, the server commits one batch while this process prepares the next.
    const batch = { ...BATCH, concurrentMax: 2, isolates: (error: unknown) => !isTransient(error) };
    this.appends = new Batcher({ ...batch, send: (writes) => this.sendAppends(writes) });
    this.reads = new Batcher({ ...batch, send: (reads) => this.#load(reads) });
    this.payloads = new Batcher({ ...batch, itemsMax: JOBS_PER_READ, send: (ids) => this.#readPayloads(ids) });
    this.relayTimes = new Batcher({ ...batch, itemsMax: JOBS_PER_READ, send: (ids) => this.#readRelayTimes(ids) });
  }

  async sendAppends(writes: readonly (JournalWrite & { readonly ttlMs: number })[]): Promise<(number | undefined)[]> {
    // If this process has lost a run's claim and claimed the run again, `writes` may have a write from each claim. A
    // request may name a job only once, so split the batch at the first repeated id.
    const seen = new Set<string>();
    const count = writes.findIndex(({ id }) => seen.size === seen.add(id).size);
    const [first, rest] = count < 0 ? [writes, []] : [writes.slice(0, count), writes.slice(count)];
    const ttlMs = Math.max(...first.map((write) => write.ttlMs));
    const lengths = await this.#store.request(() => this.#store.port.append(this.#store.queue, first, ttlMs));
    return [...lengths, ...(rest.length === 0 ? [] : await this.sendAppends(rest))];
  }

  async #load(reads: readonly JournalRead[]): Promise<(Records | Promise<Records>)[]> {
    const { records, complete, withoutKeyJobs } = await this.#store.request(() =>
      this.#store.port.load(this.#store.queue, reads),
    );
    return reads.map((read, index) => {
      const found = records[index] ?? [];
      // This read got no records, because the reads before it in the batch filled the response. Queue it again now, so
      // that it is served before those reads request their next page.
      if (index >= complete && found.length === 0) return this.reads.add(read);
      return { records: found, isComplete: index < complete, isWithoutKeyJobs: withoutKeyJobs?.[index] === true };
    });
  }

  async #readPayloads(ids: readonly string[]): Promise<(string | undefined)[]> {
    const payloads = new Map<string, string | undefined>();
    const jobs = await this.#store.request(() =>
      this.#store.port.get(this.#store.queue, [...new Set(ids)], BATCHED_VALUE_MAX_BYTES),
    );
    for (const job of jobs) payloads.set(job.id, (job.isAbridged ? await this.#store.job(job.id) : job)?.data);
    return ids.map((id) => payloads.get(id));
  }

  async #readRelayTimes(ids: readonly string[]): Promise<(number | undefined)[]> {
    const jobs = await this.#store.request(() =>
      this.#store.port.get(this.#store.signalQueue.name, [...new Set(ids)], 0),
    );
    const times = new Map(jobs.map(({ id, addedAtMs }) => [id, addedAtMs]));
    return ids.map((id) => times.get(id));
  }
}
