/**
 * Reads, appends to and watches the outputs of one workflow's runs. All writers and readers of a `RunStore` share one
 * `OutputStore`, so that their requests are batched.
 */
import { Batcher } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { OutputWrite } from '../../../ports/journal-store.ts';
import type { QueueJobState } from '../../../ports/queue-store.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { Announcements } from '../../queue/announcements.ts';
import { BATCH } from './format/records.ts';
import type { Records } from './run-batches.ts';
import type { RunStore } from './run-store.ts';

const JOBS_PER_READ = 100;
const GAP_PER_READER_MS = 0.05;

type TimedWrite = OutputWrite & { readonly ttlMs: number };

const stores = new WeakMap<RunStore, OutputStore>();

export function outputStoreOf(runs: RunStore): OutputStore {
  return stores.getOrInsertComputed(runs, () => new OutputStore(runs));
}

export class OutputStore {
  /**
   * The number of endings received so far. An ending is the store's notification that some run of this workflow may
   * have finished. When this number changes, each reader checks the state of its run. The number stays 0 unless the
   * backend is in-process, because only there is a subscription to endings free.
   */
  endings = 0;
  readonly #runs: RunStore;
  readonly #appends: Batcher<TimedWrite, boolean>;
  readonly #reads: Batcher<{ readonly id: string; readonly from: number }, Records>;
  readonly #states: Batcher<string, QueueJobState | undefined>;
  /** The readers' callbacks, with the ids of their jobs. */
  readonly #readers = new Map<() => void, string>();
  /** The readers' poll timers, by due time. Readers share a timer so that they poll in one tick and share a request. */
  readonly #alarms = new Map<number, { readonly callbacks: Set<() => void>; readonly timer: Disposable }>();
  readonly #outputs: Announcements;
  readonly #endings: Announcements;

  constructor(runs: RunStore) {
    this.#runs = runs;
    const { context, port, queue } = runs;
    this.#outputs = new Announcements(context, {
      open: (signal) => port.outputs?.(queue, signal),
      gapPerListenerMs: GAP_PER_READER_MS,
    });
    this.#endings = new Announcements(context, {
      open: (signal) => (context.backend.isInProcess === true ? port.endings?.(queue, signal) : undefined),
      gapPerListenerMs: GAP_PER_READER_MS,
    });
    const batch = { ...BATCH, concurrentMax: 2, isolates: (error: unknown) => !isTransient(error) };
    this.#appends = new Batcher({ ...batch, send: (writes) => this.#append(writes) });
    this.#states = new Batcher({ ...batch, itemsMax: JOBS_PER_READ, send: (ids) => this.#readStates(ids) });
    // `#reads` only merges identical reads, so it needs no limits. It passes each distinct read to `RunStore.read`,
    // which batches those reads and limits their concurrency.
    this.#reads = new Batcher({ defer: BATCH.defer, send: async (reads) => this.#readOnce(reads) });
  }

  /** Whether the store announces new output. Readers poll less often then. */
  get isListening(): boolean {
    return this.#outputs.isListening;
  }

  /** Appends a record to a run's output. Returns false if the claim has ended, or the previous record is missing. */
  append(write: OutputWrite, ttlMs: number): Promise<boolean> {
    return this.#appends.add({ ...write, ttlMs }, write.record.length);
  }

  /** Reads a page of the output of job `id`, from the position `from`. If `from` is -1, it reads the last record. */
  read(id: string, from: number): Promise<Records> {
    return this.#reads.add({ id, from });
  }

  /** Returns the state of a job, or undefined if it does not exist. */
  stateOf(id: string): Promise<QueueJobState | undefined> {
    return this.#states.add(id);
  }

  /** Calls `onChange` when the output of a job may have grown. */
  watch(id: string, onChange: () => void): Disposable {
    this.#readers.set(onChange, id);
    const outputs = this.#outputs.watch(onChange);
    const endings = this.#endings.watch(() => {
      this.endings++;
      onChange();
    });
    this.#outputs.subscribe();
    this.#endings.subscribe();
    return {
      [Symbol.dispose]: () => {
        this.#readers.delete(onChange);
        outputs[Symbol.dispose]();
        endings[Symbol.dispose]();
      },
    };
  }

  /** Calls `callback` at the monotonic time `at`. All callbacks for the same time share one timer. */
  alarm(at: number, callback: () => void): Disposable {
    const ring = (): void => {
      this.#alarms.delete(at);
      for (const each of alarm.callbacks) each();
    };
    const { timers } = this.#runs.context.env;
    const alarm = this.#alarms.getOrInsertComputed(at, () => ({
      callbacks: new Set<() => void>(),
      timer: timers.at(Instant.of(at), ring),
    }));
    alarm.callbacks.add(callback);
    return {
      [Symbol.dispose]: () => {
        alarm.callbacks.delete(callback);
        if (alarm.callbacks.size > 0 || this.#alarms.get(at) !== alarm) return;
        this.#alarms.delete(at);
        alarm.timer[Symbol.dispose]();
      },
    };
  }

  async #append(writes: readonly TimedWrite[]): Promise<boolean[]> {
    const runs = this.#runs;
    // If this process has lost a run and claimed it again, the batch may have a write from each claim. They must not
    // share a request, so split the batch at the first repeated id.
    const ids = new Set<string>();
    const count = writes.findIndex(({ id }) => ids.size === ids.add(id).size);
    const first = count < 0 ? writes : writes.slice(0, count);
    const ttlMs = Math.max(...first.map((write) => write.ttlMs));
    const results = await runs.request(() => runs.port.appendOutput(runs.queue, first, ttlMs));
    if (!this.isListening) for (const [onChange, id] of this.#readers) if (ids.has(id)) onChange();
    return count < 0 ? [...results] : [...results, ...(await this.#append(writes.slice(count)))];
  }

  #readOnce(reads: readonly { readonly id: string; readonly from: number }[]): Promise<Records>[] {
    const distinct = new Map<string, Promise<Records>>();
    return reads.map(({ id, from }) => {
      const key = `${id} ${from}`;
      return distinct.getOrInsertComputed(key, () => this.#runs.read({ id, list: 'output', from }));
    });
  }

  async #readStates(ids: readonly string[]): Promise<(QueueJobState | undefined)[]> {
    const runs = this.#runs;
    const jobs = await runs.request(() => runs.port.get(runs.queue, [...new Set(ids)], 0));
    const states = new Map(jobs.map(({ id, state }) => [id, state]));
    return ids.map((id) => states.get(id));
  }
}
