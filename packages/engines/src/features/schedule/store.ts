/**
 * Stores the schedules of one queue. Each is a record, which is changed by compare-and-set, and has a timer: a delayed
 * job in an internal queue. A timer is added before the record that names it, so no crash leaves a schedule without
 * one.
 */

import type { NewQueueJob, QueueStore } from '../../ports/queue-store.ts';
import type { StoredRecord } from '../../ports/record-store.ts';
import type { Records } from '../../runtime/async/batched-records.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { readRecords } from '../../runtime/async/read-records.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { syncStoresOf } from '../../runtime/sync-stores.ts';
import { CodecUse } from '../../runtime/values/codec-use.ts';
import { Companions, companionQueueOf } from '../queue-jobs/companion-queues.ts';
import { newJob } from '../queue-jobs/new-jobs.ts';
import { noTransactions, queueStoreOf } from '../queue-jobs/store.ts';
import { FORMAT, type ScheduleRecord } from './record.ts';

export const TIMER_QUEUE_PREFIX = 'quorate/schedules/';
/** How long a timer waits for the record that is to name it. */
export const UNNAMED_MAX_MS = 600_000;

/** The payload of a timer. */
export interface Timer {
  /** The id of its schedule. */
  readonly id: string;
  /** Set if it was added ahead of its record: the revision that this write expects, and its time. */
  readonly ahead?: { readonly revision: string; readonly atMs: number } | undefined;
}

export interface Found {
  readonly record: ScheduleRecord | undefined;
  readonly revision: bigint;
}

/** Returns the record to store, undefined to delete it, or its argument to leave it. It may be called repeatedly. */
export type Change = (record: ScheduleRecord | undefined) => ScheduleRecord | undefined;

export interface Changed extends Found {
  readonly existed: boolean;
}

const RECORD_PREFIX = 'schedule/';
const prefixOf = (queue: string): string => `${RECORD_PREFIX}${fingerprintOf([queue]).slice(0, 24)}/`;
const PREFIX_LENGTH = RECORD_PREFIX.length + 25;
const KEYS_PER_PAGE = 1000;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class ScheduleStore<Tx> {
  readonly context: Context<Tx>;
  /** The queue that receives the jobs. */
  readonly queue: string;
  readonly #timerQueue: string;
  readonly #port: QueueStore<Tx>;
  readonly #prefix: string;
  readonly #timeoutMs: number;
  readonly #batched: Records | undefined;

  /** @param batched Replaces the backend's records, with a limit of its own on the requests in flight. */
  constructor(context: Context<Tx>, queue: string, timeoutMs: number, batched?: Records) {
    this.context = context;
    this.queue = queue;
    this.#timerQueue = companionQueueOf(TIMER_QUEUE_PREFIX, queue);
    this.#port = queueStoreOf(context);
    this.#prefix = prefixOf(queue);
    this.#timeoutMs = timeoutMs;
    this.#batched = batched;
  }

  async read(id: string, tx?: Tx): Promise<Found> {
    const records = this.#records(tx);
    return this.#found(id, await this.#request(() => records.get(this.#prefix + id), tx));
  }

  /** Returns the records of those schedules that exist, in the order of `ids`. */
  async readEach(ids: readonly string[]): Promise<[id: string, record: ScheduleRecord][]> {
    return (await this.#readEach(ids)).map(({ id, record }) => [id, record!]);
  }

  async #readEach(ids: readonly string[]): Promise<(Found & { id: string; key: string })[]> {
    const { env, backend } = this.context;
    const keys = ids.map((id) => this.#prefix + id);
    const found = await readRecords(withTimeouts(env, backend.records, this.#timeoutMs), keys);
    return [...found].map(([key, stored]) => {
      const id = key.slice(this.#prefix.length);
      return { id, key, ...this.#found(id, stored) };
    });
  }

  /** Deletes schedules with their timers. One that is changed meanwhile stays. */
  async deleteEach(ids: readonly string[]): Promise<void> {
    const { records } = this.context.backend;
    const found = await this.#readEach(ids);
    const revisions = found.map(({ key, revision }) => ({ key, revision }));
    if (records.deleteEach !== undefined) await this.#request(() => records.deleteEach!(revisions));
    else await readEach(revisions, ({ key, revision }) => this.#request(() => records.put(key, undefined, revision)));
    const kept = new Set((await this.#readEach(ids)).map(({ id }) => id));
    const timers = found.flatMap(({ id, record }) => (kept.has(id) ? [] : (record!.timer ?? [])));
    if (timers.length > 0) await this.#discard(timers);
  }

  /** @param known Saves the first read. */
  async change(id: string, change: Change, tx?: Tx, known?: Found): Promise<Changed> {
    const { clock } = this.context.env;
    const records = this.#records(tx);
    if (tx !== undefined) await this.context.state(CodecUse).checkWithin(tx);
    for (let found = known ?? (await this.read(id, tx)); ; found = await this.read(id, tx)) {
      const { record: before, revision } = found;
      const record = change(before);
      const existed = before !== undefined;
      if (record === before) return { ...found, existed };
      const isNewTimer = record?.timer !== undefined && record.timer !== before?.timer;
      const startedAt = clock.monotonic();
      if (isNewTimer) await this.#addTimer(id, record, tx, tx === undefined ? revision : undefined);
      const put = await this.#request(() => records.put(this.#prefix + id, this.#bytesOf(record), revision), tx);
      if (!put.stored && put.revision === revision && tx !== undefined) throw this.#outdatedSnapshot(id);
      const [kept, dropped] = put.stored ? [record?.timer, before?.timer] : [before?.timer, record?.timer];
      // Deleting a job cannot join a transaction. That timer ends when it is due.
      if (dropped !== undefined && dropped !== kept && tx === undefined) await this.#discard([dropped]);
      if (!put.stored) continue;
      if (isNewTimer && tx === undefined && clock.monotonic() - startedAt > UNNAMED_MAX_MS / 2)
        await this.restoreTimer(id, record);
      return { record, revision: put.revision, existed };
    }
  }

  /**
   * Like `change`, in a synchronous transaction, which has no concurrent writers. Returns whether the record existed.
   */
  changeWithin(id: string, change: Change, tx: Tx): boolean {
    const { records, queues, savepoint } = syncStoresOf(this.context, tx);
    const { record: before, revision } = this.#found(id, records.get(this.#prefix + id));
    const record = change(before);
    if (record !== before)
      savepoint(() => {
        if (record?.timer !== undefined) queues.add(this.#timerQueue, [this.#timerJob({ id }, record)]);
        records.put(this.#prefix + id, this.#bytesOf(record), revision);
      });
    return before !== undefined;
  }

  /** Adds the timer that a record names, unless it exists. A failover can lose one of the two writes. */
  async restoreTimer(id: string, record: ScheduleRecord | undefined): Promise<void> {
    if (record?.timer !== undefined) await this.#addTimer(id, record, undefined, undefined);
  }

  /** Returns up to `limit` ids in byte order, starting behind `after`. */
  async ids(prefix: string, after: string | undefined, limit: number): Promise<string[]> {
    const { records } = this.context.backend;
    const within = this.#prefix + prefix;
    // No id contains NUL, so this is the smallest key behind another.
    const from = after === undefined ? within : `${this.#prefix}${after}\u0001`;
    const listed = (await this.#request(() => records.list(within, { from, limit }))).map(({ key }) => key);
    const start = after === undefined ? 0 : listed.findIndex((key) => isBehind(key, this.#prefix + after));
    const keys = start < 0 ? [] : listed.slice(start, start + limit);
    return keys.map((key) => key.slice(this.#prefix.length));
  }

  #found(id: string, stored: StoredRecord | undefined): Found {
    const record: ScheduleRecord | undefined = stored && JSON.parse(decoder.decode(stored.value));
    if (record !== undefined && record.format > FORMAT)
      throw new EngineError('unsupported', `schedule ${id} needs a newer release of Quorate: upgrade this process`);
    return { record, revision: stored?.revision ?? 0n };
  }

  /** The key has only a hash of the queue's name. */
  #bytesOf(record: ScheduleRecord | undefined): Uint8Array | undefined {
    return record && encoder.encode(JSON.stringify({ ...record, queue: this.queue }));
  }

  #timerJob(timer: Timer, record: ScheduleRecord): NewQueueJob {
    const job = newJob(this.context.env, JSON.stringify(timer), {});
    return { ...job, id: record.timer!, isNamed: true, runAtMs: Math.ceil(record.nextAt!) };
  }

  async #addTimer(id: string, record: ScheduleRecord, tx: Tx | undefined, revision: bigint | undefined): Promise<void> {
    const atMs = Math.round(this.context.serverClock.now());
    const job = this.#timerJob(
      { id, ...(revision !== undefined && { ahead: { revision: `${revision}`, atMs } }) },
      record,
    );
    await this.#request(() => this.#port.add(this.#timerQueue, [job], tx), tx);
    this.context.state(Companions).wake(this.#timerQueue);
  }

  /** If this fails, the timer ends when it is due. */
  async #discard(timers: readonly string[]): Promise<void> {
    await this.#request(() => this.#port.cancel(this.#timerQueue, timers))
      .then(() => this.#request(() => this.#port.delete(this.#timerQueue, timers)))
      .catch(() => {});
  }

  #records(tx: Tx | undefined): Records {
    const { records, joined } = this.context.backend;
    if (tx === undefined) return this.#batched ?? records;
    if (joined === undefined || this.#port.completeWithin === undefined) throw noTransactions(this.context);
    return joined.records(tx);
  }

  #outdatedSnapshot(id: string): EngineError {
    const message = `schedule ${id} has changed since this transaction began: roll it back, and try again`;
    return new EngineError('refused', message, { reason: 'serialization-failure', outcome: 'not-applied' });
  }

  /** The application's transaction has its own timeouts. */
  #request<T>(send: () => Promise<T>, tx?: Tx): Promise<T> {
    if (tx !== undefined) return send();
    const { env, limiters } = this.context;
    const what = `request for the schedules of ${this.queue}`;
    const timed = (): Promise<T> => withTimeout(env, this.#timeoutMs, what, send);
    return this.#batched === undefined ? limiters.calls('queue').run(timed) : timed();
  }
}

/** Returns the queues that have schedules. It reads one record of each. */
export async function scheduleOwners({ env, backend }: Context<unknown>, timeoutMs: number): Promise<string[]> {
  const records = withTimeouts(env, backend.records, timeoutMs);
  const queues = new Set<string>();
  for (let from = RECORD_PREFIX; ;) {
    // Pages grow with the number of queues, so that one queue with many schedules costs little.
    const limit = Math.min(KEYS_PER_PAGE, 1 + 8 * queues.size);
    const keys = (await records.list(RECORD_PREFIX, { from, limit }))
      .map(({ key }) => key)
      .filter((key) => key >= from);
    const firsts = keys.filter((key, at) => !keys[at - 1]?.startsWith(key.slice(0, PREFIX_LENGTH)));
    if (firsts.length === 0) return [...queues];
    const found = await readRecords(records, firsts);
    for (const { value } of found.values()) queues.add(JSON.parse(decoder.decode(value)).queue);
    const deleted = firsts.find((key) => !found.has(key));
    // "0" follows the slash that ends the hash.
    from = deleted === undefined ? `${firsts.at(-1)!.slice(0, PREFIX_LENGTH - 1)}0` : `${deleted}\u0001`;
  }
}

/** Compares by UTF-8 bytes, as backends do. */
function isBehind(key: string, other: string): boolean {
  const bytes = encoder.encode(key);
  const others = encoder.encode(other);
  const at = bytes.findIndex((byte, index) => byte !== others[index]);
  return at >= 0 && bytes[at]! > (others[at] ?? -1);
}
