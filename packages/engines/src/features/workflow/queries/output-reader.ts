/** `workflow.output()`: follows the output of one run until the run ends. */
import { WakeableWait } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import { orAborted } from '../../../runtime/async/or-aborted.ts';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import { committedRun } from '../storage/committed-starts.ts';
import { type OutputPlace, type OutputRecord, outputRecordOf, placeOf, placeText } from '../storage/format/output.ts';
import { jobIdOf } from '../storage/format/run.ts';
import { type OutputStore, outputStoreOf } from '../storage/output-store.ts';
import type { RunStore } from '../storage/run-store.ts';

/** Options of {@link WorkflowRuns.output}. */
export interface WorkflowOutputOptions {
  /** The `position` of the last chunk that the caller has. Default: reading starts at the oldest chunk that is kept. */
  readonly after?: string | undefined;
  /** Whether to wait for new chunks until the run has finished. Default true. */
  readonly follow?: boolean | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** One value that a step has passed to `emit()`. */
export interface WorkflowChunk<T = unknown> {
  /** The chunk's position in the output, as short ASCII text. Pass it as `after` to resume after it, in any process. */
  readonly position: string;
  /** The emitted value. It is an empty string if `isReset` is set. */
  readonly value: T | '';
  /** The name of the step. */
  readonly step: string;
  /** The step's idempotency key, which distinguishes it from other steps with the same name. */
  readonly key: string;
  /**
   * The number of the step's attempt. Unlike the `attempt` that the step sees, it also rises after a crash or shutdown.
   */
  readonly attempt: number;
  /** The chunk's number within its attempt, from 0. At 0, discard the chunks of the step's earlier attempts. */
  readonly index: number;
  /**
   * Set if this is not a value from `emit()`, but a marker that withdraws the earlier chunks with its `key`. Its
   * `index` is 0.
   */
  readonly isReset?: true;
}

/**
 * Sets how often a reader polls for output. The interval is `fraction` times the time since the last chunk, clamped
 * between `minMs` and `maxMs`. It is rounded down to a power of two, and polls happen at multiples of the interval, so
 * that the readers of a process poll together.
 */
const POLLING = { fraction: 1 / 8, minMs: 16, maxMs: 256 };
/**
 * Replaces `POLLING` if the store announces new output. Polls then only detect the run's end and lost announcements.
 */
const LISTENING = { fraction: 1 / 2, minMs: 32, maxMs: 1024 };
/**
 * Replaces `LISTENING` for an in-process backend. Such a backend announces the run's end as well as new output, so
 * polls can be rare. Frequent polls would slow a test that advances its clock by days.
 */
const IN_PROCESS = { fraction: 1 / 2, minMs: 1024, maxMs: 2 ** 26 };

export function readOutput<T>(
  runs: RunStore,
  id: string,
  reading: Reading,
  options: WorkflowOutputOptions,
): AsyncGenerator<WorkflowChunk<T>, void> {
  const { after, follow = true, signal } = options;
  if (typeof follow !== 'boolean') throw invalid(`follow must be true or false, not ${shown(follow)}`);
  const reader = new Reader<T>(runs, id, reading, after === undefined ? undefined : placeOf(after));
  const chunks = reader.chunks(follow, signal);
  // Make `return()` stop the reader first. Otherwise it would wait for a pending `next()`, until a chunk arrives.
  const end = chunks.return.bind(chunks);
  chunks.return = (value) => {
    reader.stop();
    return end(value);
  };
  return chunks;
}

class Reader<T> {
  readonly #runs: RunStore;
  readonly #store: OutputStore;
  readonly #id: string;
  readonly #jobId: string;
  readonly #reading: Reading;
  readonly #stopped = new AbortController();
  readonly #pause: WakeableWait;
  /** Where the reader is in the output: just after the last chunk that the caller has received. */
  #place: OutputPlace | undefined;
  /** Whether the next read includes the record of `#place` again, to check that the store still has that record. */
  #overlaps = true;
  /**
   * Whether a read found the output empty before the reader had received any chunk. Such a reader expects the run's
   * very first chunk. It throws if that chunk is dropped before it can be read.
   */
  #hasSeenEmpty = false;
  #isWoken = false;

  constructor(runs: RunStore, id: string, reading: Reading, after: OutputPlace | undefined) {
    this.#runs = runs;
    this.#store = outputStoreOf(runs);
    this.#id = id;
    this.#jobId = jobIdOf(runs.workflow, id);
    this.#reading = reading;
    this.#place = after;
    this.#pause = new WakeableWait(runs.context.env);
  }

  stop(): void {
    this.#stopped.abort();
    this.#wake();
  }

  async *chunks(follow: boolean, signal: AbortSignal | undefined): AsyncGenerator<WorkflowChunk<T>, void> {
    if (signal?.aborted === true) return;
    const { draining } = this.#runs.context.shutdown;
    const stopped = this.#stopped.signal;
    const onStop = { handleEvent: () => this.stop() };
    const onClose = { handleEvent: this.#wake };
    onAbort(signal, onStop);
    onAbort(draining, onClose);
    try {
      for await (const record of this.#records(follow))
        for (const chunk of this.#chunksOf(record)) {
          if (stopped.aborted) return;
          yield chunk;
        }
    } catch (error) {
      if (!stopped.aborted) throw error;
    } finally {
      offAbort(signal, onStop);
      offAbort(draining, onClose);
    }
  }

  readonly #wake = (): void => {
    this.#isWoken = true;
    this.#pause.wake();
  };

  async *#records(follow: boolean): AsyncGenerator<OutputRecord> {
    const { env, shutdown } = this.#runs.context;
    using _ = follow ? this.#store.watch(this.#jobId, this.#wake) : undefined;
    let activeAt = env.clock.monotonic();
    let pollAt: number | undefined;
    let { endings } = this.#store;
    let isLast = !follow;
    if (!follow) await this.#hasFinished(false);
    for (;;) {
      this.#isWoken = false;
      const { records, isComplete } = await this.#read(follow);
      yield* records;
      if (!isComplete) continue;
      if (isLast) return;
      if (records.length > 0) activeAt = env.clock.monotonic();
      // While chunks keep coming, postpone the check whether the run has finished.
      if (records.length > 0 && pollAt !== undefined) pollAt = this.#nextPoll(activeAt);
      if (pollAt === undefined || env.clock.monotonic() >= pollAt || endings !== this.#store.endings) {
        endings = this.#store.endings;
        // If the run has finished, read once more: its last chunks may have been stored after the read above.
        isLast = await this.#hasFinished(follow);
        this.#overlaps = isLast;
        pollAt = this.#nextPoll(activeAt);
      }
      if (isLast) continue;
      // Throw on shutdown. Continuing would delay the shutdown, and ending normally would imply that the run has
      // finished.
      shutdown.draining.throwIfAborted();
      if (!this.#isWoken) await this.#waitUntil(pollAt);
      this.#stopped.signal.throwIfAborted();
    }
  }

  async #waitUntil(at: number): Promise<void> {
    using _ = this.#store.alarm(at, this.#wake);
    await this.#pause.until(Number.POSITIVE_INFINITY);
  }

  #nextPoll(activeAt: number): number {
    const now = this.#runs.context.env.clock.monotonic();
    const listening = this.#runs.context.backend.isInProcess === true ? IN_PROCESS : LISTENING;
    const { fraction, minMs, maxMs } = this.#store.isListening ? listening : POLLING;
    const intervalMs = 2 ** Math.floor(Math.log2(Math.min(maxMs, Math.max(minMs, fraction * (now - activeAt)))));
    return (Math.floor(now / intervalMs) + 1) * intervalMs;
  }

  /** Reads the next page of output records, continuing from where the reader has stopped (`#place`). */
  async #read(persists: boolean): Promise<{ readonly records: OutputRecord[]; readonly isComplete: boolean }> {
    const place = this.#place;
    const overlaps = this.#overlaps && place !== undefined;
    const from = place === undefined ? 0 : place.position + (overlaps ? 0 : 1);
    const page = await this.#request(persists, () => this.#store.read(this.#jobId, from));
    const records = page.records.map(outputRecordOf);
    this.#overlaps = false;
    this.#hasSeenEmpty ||= place === undefined && records.length === 0;
    if (overlaps && records.length === 0) {
      await this.#hasFinished(persists);
      throw this.#missed();
    }
    const isKnown = overlaps && records[0]!.id === place.id && place.count === undefined;
    return { records: isKnown ? records.slice(1) : records, isComplete: page.isComplete };
  }

  async #hasFinished(persists: boolean): Promise<boolean> {
    const read = async () =>
      (await this.#store.stateOf(this.#jobId)) ?? (await committedRun(this.#runs, this.#jobId))?.state;
    const state = await this.#request(persists, read);
    if (state !== undefined) return state === 'completed' || state === 'cancelled';
    throw new EngineError('refused', `${this.#run} does not exist`, { reason: 'not-found' });
  }

  /**
   * Calls `send`, and rejects early if the reader is stopped. If `persists` is true, it retries transient errors, such
   * as those of an outage, until shutdown begins.
   */
  #request<Result>(persists: boolean, send: () => Promise<Result>): Promise<Result> {
    const { env, shutdown } = this.#runs.context;
    const { signal } = this.#stopped;
    return retry(env, () => orAborted(send(), signal), {
      delayMs: (failures) => backoff(env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } })(failures),
      retryIf: (error) => persists && isTransient(error) && !shutdown.draining.aborted,
      signals: [signal],
    });
  }

  *#chunksOf({ position, id, follows, parts }: OutputRecord): Generator<WorkflowChunk<T>> {
    const place = this.#place;
    const isNext = (place?.count === undefined ? follows : id) === place?.id;
    if (!isNext && (place !== undefined || this.#hasSeenEmpty)) throw this.#missed();
    this.#place = { position, id };
    const { values } = this.#runs.context;
    const total = parts.reduce((sum, { chunks }) => sum + chunks.length, 0);
    let count = 0;
    for (const { call, key, attempt, isReset, index, chunks } of parts)
      for (const [offset, packed] of chunks.entries()) {
        if (++count <= (place?.count ?? 0)) continue;
        yield {
          position: placeText({ position, id, count: count === total ? undefined : count }),
          value: values.unpack(packed, ['value'], this.#reading).value as T,
          step: call.name,
          key,
          attempt,
          index: index + offset,
          ...(isReset && { isReset }),
        };
      }
  }

  #missed(): EngineError {
    const message = `the output of ${this.#run} lacks chunks that this reader has not seen, because it has exceeded outputMaxBytes, or the backend has lost them: read it again without after`;
    return new EngineError('refused', message, { reason: 'trimmed' });
  }

  get #run(): string {
    return `run ${this.#id} of workflow ${this.#runs.workflow}`;
  }
}
