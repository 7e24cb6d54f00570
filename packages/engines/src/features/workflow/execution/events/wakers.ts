/**
 * Wakes the runs that wait for events. A workflow has one consumer group on each stream that its runs have waited for.
 * A record lists each such stream, so that every worker finds the groups without claiming a run.
 */
import { Batcher } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import type { DueAnswer } from '../../../../ports/due-work.ts';
import { isOutage } from '../../../../runtime/errors/classify.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import { withoutAsyncContext } from '../../../../runtime/process/async-context.ts';
import type { StreamConsumer } from '../../../stream/consuming/stream-consumer.ts';
import type { StreamEvent } from '../../../stream/events.ts';
import { join } from '../../../stream/groups.ts';
import type { StreamGroupOwner } from '../../../stream/options.ts';
import type { Log } from '../../../stream/storage/log.ts';
import { Stream } from '../../../stream/stream.ts';
import type { WorkflowWorkOptions } from '../../definition/options.ts';
import { forWaits } from '../../storage/events/registry.ts';
import { BATCH } from '../../storage/format/records.ts';
import type { RunStore } from '../../storage/run-store.ts';

/**
 * The default interval at which a worker polls for streams that other workers of its workflow have joined. It equals
 * `STANDBY_POLL_MS` in queue/companions.ts.
 */
const STANDBY_POLL_MS = 5000;
const STREAMS_MAX = 1000;
const RETRY_MAX_MS = 5000;
const GROUP_NAME_MAX_BYTES = 200;

type Listed = NonNullable<DueAnswer['records']>;
type Consumer = StreamConsumer & { readonly stopping: AbortSignal };

export const waitGroupOf = (workflow: string): string =>
  `workflow/${new TextEncoder().encode(workflow).length <= GROUP_NAME_MAX_BYTES ? workflow : `#${fingerprintOf([workflow])}`}`;

/** The stream consumers with which one worker sends notices to the runs that are in `wf.waitFor()`. */
export class Wakers {
  readonly group: string;
  /** Returns when the job of a run was added. Concurrent calls are batched into one request. */
  readonly addedAtMs: (jobId: string) => Promise<number | undefined>;
  readonly #store: RunStore;
  readonly #options: Pick<WorkflowWorkOptions, 'ttlMs' | 'pollMs'>;
  readonly #owner: StreamGroupOwner;
  readonly #prefix: string;
  /** The running consumers, by the name of their stream. */
  readonly #consumers = new Map<string, Consumer>();
  readonly #joining = new Map<string, Promise<void>>();
  /** For each record that lists a stream, by record key: the revision that this worker has already handled. */
  readonly #seen = new Map<string, bigint>();
  #watch: Disposable | undefined;
  #isStopped = false;

  constructor(store: RunStore, { ttlMs, pollMs }: WorkflowWorkOptions) {
    this.group = waitGroupOf(store.workflow);
    this.#store = store;
    this.#options = { ttlMs, pollMs };
    this.#owner = { kind: 'workflow', name: store.workflow, role: 'waits' };
    this.#prefix = `workflow-streams/${fingerprintOf([store.workflow]).slice(0, 16)}/`;
    const send = async (ids: readonly string[]): Promise<(number | undefined)[]> => {
      const jobs = await store.request(() => store.port.get(store.queue, [...new Set(ids)], 0));
      return ids.map((id) => jobs.find((job) => job.id === id)?.addedAtMs);
    };
    const reads = new Batcher({ defer: BATCH.defer, itemsMax: 100, concurrentMax: 2, send });
    this.addedAtMs = (jobId) => reads.add(jobId);
  }

  /** Begins polling for the streams that other workers of this workflow have joined, and starts a consumer for each. */
  standBy(): void {
    this.#lookAgain(true);
  }

  /** Whether this worker consumes the stream. */
  serves(stream: string): boolean {
    return this.#consumers.get(stream)?.stopping.aborted === false;
  }

  /**
   * Creates the workflow's consumer group on a stream, and starts a consumer. It also stores a record through which
   * other workers find the stream. Once the call has resolved, the group gets all later events.
   */
  join(log: Log<unknown>): Promise<void> {
    return this.#joining.getOrInsertComputed(log.name, () =>
      this.#join(log).finally(() => this.#joining.delete(log.name)),
    );
  }

  /**
   * Sends the notices for all committed events, and then stops the consumers. A later `wf.waitFor()` starts a new
   * consumer for its stream.
   */
  async catchUp(): Promise<void> {
    await this.#discover();
    await Promise.allSettled(Array.from(this.#consumers.values(), (consumer) => consumer.stopWhenCaughtUp()));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#watch?.[Symbol.dispose]();
    await Promise.all(Array.from(this.#consumers.values(), (consumer) => consumer.stop()));
  }

  async #join(log: Log<unknown>): Promise<void> {
    const { context } = this.#store;
    const key = this.#keyOf(log.name);
    const isMissing = (await log.load()).group(this.group) === undefined;
    const wasRemoved = isMissing && (await this.#store.request(() => context.backend.records.get(key))) !== undefined;
    await join(log, this.group, { owner: this.#owner, from: 'latest', declaredAt: 0 });
    // The workflow's consumer group had been removed, and the new group skips the events since the removal. Wake all
    // waiting runs so that they search for those events. No other worker would, because the group now exists again.
    if (wasRemoved) await this.#wake(log.name, 'all');
    const value = new TextEncoder().encode(JSON.stringify({ workflow: this.#store.workflow, stream: log.name }));
    // Write the record that lists this stream even if it exists. Another worker may have just found the group missing,
    // and be about to delete the record. The new revision makes that conditional deletion fail.
    for (let revision = this.#seen.get(key) ?? 0n, stored = false; !stored;) {
      const expected = revision;
      ({ revision, stored } = await this.#store.request(() => context.backend.records.put(key, value, expected)));
      if (stored) this.#seen.set(key, revision);
    }
    this.#start(log.name);
  }

  #keyOf(stream: string): string {
    return this.#prefix + fingerprintOf([stream]).slice(0, 16);
  }

  #lookAgain(isFirst: boolean): void {
    const { env, waitLoop, shutdown } = this.#store.context;
    if (this.#isStopped || shutdown.phase !== 'open') return;
    const pollMs = this.#options.pollMs ?? STANDBY_POLL_MS;
    const since = env.clock.monotonic() - (isFirst ? pollMs : 0);
    const isDue = ({ records = [] }: DueAnswer): boolean =>
      records.some(({ key, revision }) => this.#seen.get(key) !== revision);
    const query = { kind: 'records', prefix: this.#prefix, limit: STREAMS_MAX } as const;
    this.#watch = waitLoop.watch(query, { pollMs, since, isDue }, (answer) => {
      void this.#discover(answer?.records).then(() => this.#lookAgain(false));
    });
  }

  /**
   * Checks each record that lists a stream and is new or has changed. If the workflow's group exists on that stream,
   * this starts a consumer. Otherwise it wakes the waiting runs and deletes the record. Never rejects.
   *
   * @param given The keys and revisions of the records, if a poll has already read them.
   */
  async #discover(given?: Listed): Promise<void> {
    const store = this.#store;
    const { context } = store;
    const { records } = context.backend;
    try {
      for (const { key, revision } of given ?? (await store.request(() => records.list(this.#prefix)))) {
        const record = this.#seen.get(key) === revision ? undefined : await store.request(() => records.get(key));
        if (record === undefined) continue;
        const { stream } = JSON.parse(new TextDecoder().decode(record.value));
        if ((await Stream.open(context, stream).source.log.load()).group(this.group) !== undefined) this.#start(stream);
        else {
          // An operator has removed the group or the stream. Wake the runs that still wait for this stream. Each
          // searches the stream for its event, and calls `join()` to create the group again.
          await this.#wake(stream, 'all');
          await store.request(() => records.put(key, undefined, record.revision));
        }
        this.#seen.set(key, record.revision);
      }
    } catch (error) {
      // Warn only if a poll has just returned the records (`given`), which shows that the backend works. Otherwise the
      // whole backend may be unusable, and the worker already reports that.
      if (given === undefined || isOutage(error) || context.shutdown.phase !== 'open') return;
      const message = `workflow ${store.workflow} cannot follow the streams that its runs wait for: ${reasonOf(error)}`;
      context.warnings.once('QUORATE_WORKFLOW', message, { error });
    }
  }

  #start(stream: string): void {
    const { context } = this.#store;
    if (this.#isStopped || context.shutdown.phase !== 'open' || this.serves(stream)) return;
    const retryDelayMs = (failures: number): number => Math.min(RETRY_MAX_MS, 100 * 2 ** failures);
    const consumer = withoutAsyncContext(() =>
      Stream.open(context, stream).source.consume({
        group: this.group,
        owner: this.#owner,
        identity: [],
        options: { ...this.#options, from: 'latest', attemptsMax: Number.MAX_SAFE_INTEGER, retryDelayMs },
        // A failure to wake runs is never the fault of an event, so it must not stop the partition. Rethrow it as a
        // plain `Error`, which the consumer always retries.
        handle: (events) =>
          this.#wake(stream, events).catch((cause: unknown) => {
            throw new Error(`the waiting runs cannot be woken: ${reasonOf(cause)}`, { cause });
          }),
      }),
    );
    this.#consumers.set(stream, consumer as Consumer);
    // The consumer stops if its group is removed. Clear the `#seen` entry then, so that the next poll makes
    // `#discover()` check this stream again.
    (consumer as Consumer).stopping.addEventListener('abort', () => this.#seen.delete(this.#keyOf(stream)));
  }

  /** Wakes the runs that wait for the keys of these events, or all that wait for the stream. */
  async #wake(stream: string, events: readonly StreamEvent[] | 'all'): Promise<void> {
    const store = this.#store;
    const byKey = Map.groupBy(events === 'all' ? [] : events, ({ key }) => key);
    await forWaits(store, stream, events === 'all' ? events : [...byKey.keys()], async (waits) => {
      const atMs = Math.round(store.context.serverClock.now());
      const notices = waits.map(async ({ key, jobId, id, remove }) => {
        const positions = key === undefined ? [] : byKey.get(key)!.map(({ position }) => position);
        if (!(await store.post(jobId, { kind: 'events', id: 'events', wait: id, positions, atMs }))) await remove();
      });
      await Promise.all(notices);
    });
  }
}
