/** Job queues in Redis. Each call is one script. `layout.ts` has the stored format. */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type { JobIndexSearch, JobPhase, UnindexedJob } from '../../../ports/job-index.ts';
import type {
  InboxResult,
  InboxWrite,
  JobReopening,
  JournalPage,
  JournalRead,
  JournalWrite,
  OutputWrite,
} from '../../../ports/journal-store.ts';
import type { ClaimWaiter, WakeupListener } from '../../../ports/queue-claims.ts';
import type {
  AddedIds,
  CancelledJobs,
  EndedJobState,
  Ending,
  FinishedJobState,
  FinishRange,
  KeyedJobs,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueCounts,
  QueueExchange,
  QueueExtension,
  QueueJobChange,
  QueueJobState,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import { Notifier } from '../../../runtime/async/notifier.ts';
import { shardNamed } from '../../queue-shards/shard-store.ts';
import { ChannelProof, ECHO_MS } from '../../support/channel-proof.ts';
import type { ReleaseSubscription } from '../../support/leases/release-subscription.ts';
import { endingsIn, endingsTextOf, joinedEndings } from '../../support/queues/ending-lines.ts';
import { isCancelled, keyRangeOf, positionIn, termsText } from '../../support/queues/job-index.ts';
import { pageOf } from '../../support/queues/journal-pages.ts';
import { CLAIM_MAX, checkCursor, invalidCursor } from '../../support/queues/queue-limits.ts';
import { isPlainJob } from '../../support/queues/queue-short-paths.ts';
import { isFinished, WAITING_STAGES } from '../../support/queues/queue-stages.ts';
import type { Run } from '../client.ts';
import type { Script } from '../script.ts';
import { type RedisSubscriber, subscriptionOn } from '../subscriber.ts';
import type { Attach } from './attachments.ts';
import { type Call, callOf, channelOf, type Input, wholeName } from './calls.ts';
import { EXCHANGE, EXTEND } from './claim-scripts.ts';
import { type RedisAccess, RedisClaimWaiter, type TimedExchange } from './claim-waiter.ts';
import {
  addedIn,
  claimedIn,
  type Found,
  inputOfJob,
  inputOfRecords,
  inputOfSettlement,
  storedOf,
} from './conversions.ts';
import { QueueDirectory } from './directory.ts';
import * as index from './job-index.ts';
import * as journals from './journals.ts';
import { LIST_KEY } from './keys.ts';
import { queueKeys, SEQ_DIGITS, versionText } from './layout.ts';
import { ENDINGS, OUTPUTS } from './library.ts';
import * as scripts from './scripts.ts';

const CURSOR = /^([a-z]+) (-?\d{1,17}(?:\.\d+)?(?:e\+?\d{1,2})?) ([\da-f]{36})$/;

export class RedisQueues implements QueueStore {
  readonly prefersBatches = true;
  readonly #access: RedisAccess;
  readonly #run: Run;
  readonly #call: Call;
  readonly #prefix: string;
  readonly #channel: string;
  readonly #directory: QueueDirectory;
  readonly #subscriber: RedisSubscriber | undefined;
  readonly #proof: ChannelProof;
  #subscription: ReleaseSubscription | undefined;
  /** The subscriptions to endings and outputs, by the suffix of their channel. */
  readonly #announcements = new Map<string, ReleaseSubscription>();
  /**
   * Wakes the workers that use this store, if there is no pub/sub subscriber. Workers in other processes are not
   * reached.
   */
  readonly #local = new Notifier();

  constructor(access: RedisAccess, run: Run, prefix: string, subscriber: RedisSubscriber | undefined) {
    const { env } = access;
    this.#access = access;
    this.#run = run;
    this.#prefix = prefix;
    this.#call = callOf(run, prefix);
    this.#channel = channelOf(prefix);
    this.#directory = new QueueDirectory(env, run, prefix);
    this.#subscriber = subscriber;
    this.#proof = new ChannelProof(env.clock);
  }

  /**
   * Whether the subscription to the wake-up channel is known to work: it is live, and has recently received a message.
   */
  get isNotified(): boolean {
    return this.#proof.holdsFor(this.#subscription);
  }

  /**
   * Returns the name of the wake-up channel if the subscription to it has received nothing for `ECHO_MS`. The caller
   * should then publish a test message there, to prove that wake-ups still arrive.
   */
  channelToProve(): string | undefined {
    const subscription = this.#subscription;
    return subscription?.isLive === true && this.#proof.silentMs(subscription) >= ECHO_MS ? this.#channel : undefined;
  }

  /** Calls a script that can make jobs claimable, and then wakes the queue's workers that listen on `#local`. */
  async #change<T>(script: Script, queue: string, input: Input): Promise<T> {
    const reply = await this.#call<T>(script, queue, input);
    this.#local.notify(wholeName(queue));
    return reply;
  }

  async add(queue: string, jobs: readonly NewQueueJob[]): Promise<AddedIds> {
    const fits = jobs.length > 0 && jobs.length <= (shardNamed(queue) === undefined ? scripts.PLAIN_JOBS_MAX : 1);
    if (fits && jobs.every((job) => job.priority === 0 && isPlainJob(job))) return this.#addPlain(queue, jobs);
    const input = (attach: Attach): object => jobs.map((job) => inputOfJob(job, attach));
    const reply = await this.#change<scripts.AddReply>(scripts.ADD, queue, input);
    const ids = addedIn(reply, jobs);
    await this.#directory.register(queue, reply.isNew);
    return ids;
  }

  async #addPlain(queue: string, jobs: readonly NewQueueJob[]): Promise<AddedIds> {
    const args = [this.#channel, wholeName(queue)];
    for (const { id, data, options = '' } of jobs) args.push(id, data, options);
    const isNew = Number(await this.#run(scripts.ADD_PLAIN, queueKeys(this.#prefix, queue), args)) === 1;
    this.#local.notify(wholeName(queue));
    await this.#directory.register(queue, isNew);
    return jobs.map(({ id }) => id);
  }

  exchange(queue: string, settlements: readonly QueueSettlement[], claim?: QueueClaimRequest): Promise<QueueExchange> {
    return this.#exchange(this.#call, queue, settlements, claim);
  }

  claimWaiter(queue: string, listener: WakeupListener): ClaimWaiter {
    return new RedisClaimWaiter({
      ...this.#access,
      run: this.#run,
      prefix: this.#prefix,
      queue,
      listener,
      wakeups: () => this.wakeups(queue, listener.signal),
      exchange: (call, claim) => this.#exchange(call, queue, [], { ...claim, hasWaited: true }),
    });
  }

  async #exchange(
    call: Call,
    queue: string,
    settlements: readonly QueueSettlement[],
    claim: (QueueClaimRequest & { readonly hasWaited?: true }) | undefined,
  ): Promise<TimedExchange> {
    type Reply = Partial<Omit<TimedExchange, 'jobs'>> & { readonly jobs?: readonly unknown[]; waits?: number[] };
    const { waits = [], ...reply } = await call<Reply>(EXCHANGE, queue, (attach) => ({
      ids: settlements.map(({ id }) => id),
      settlements: settlements.map((each, at) => inputOfSettlement(each, settlements[at - 1], attach)),
      endings: endingsTextOf(settlements),
      claim: claim && {
        ...claim,
        limit: Math.min(claim.limit, CLAIM_MAX),
        ttlMs: Math.ceil(claim.ttlMs),
        versions: claim.versions?.map(versionText),
      },
    }));
    // The settlements may have released or unblocked jobs. If this request claims no jobs, the worker will not run
    // those jobs itself, so wake the other workers that use this store.
    if (claim === undefined && settlements.length > 0) this.#local.notify(wholeName(queue));
    const jobs = claimedIn(reply.jobs ?? [], waits, claim?.keyQueue !== undefined);
    return { ...reply, jobs, rejected: reply.rejected ?? [], dueInMs: reply.dueInMs };
  }

  async extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    const reply = await this.#call<Partial<QueueExtension>>(EXTEND, queue, { claims, ttlMs: Math.ceil(ttlMs) });
    return { lost: reply.lost ?? [], cancelled: reply.cancelled ?? [] };
  }

  async append(queue: string, writes: readonly JournalWrite[]): Promise<readonly (number | undefined)[]> {
    const lengths = await this.#call<number[]>(journals.APPEND, queue, (attach) => inputOfRecords(writes, attach));
    return lengths.map((length) => (length < 0 ? undefined : length));
  }

  post(queue: string, writes: readonly InboxWrite[], condition?: JobCondition): Promise<readonly InboxResult[]> {
    const all = condition === undefined ? writes : writes.map((write) => ({ ...write, condition }));
    return this.#change(journals.POST, queue, (attach) => inputOfRecords(all, attach));
  }

  appendOutput(queue: string, writes: readonly OutputWrite[]): Promise<readonly boolean[]> {
    return this.#call(journals.APPEND_OUTPUT, queue, (attach) => inputOfRecords(writes, attach));
  }

  async reopen(queue: string, reopening: JobReopening, condition?: JobCondition): Promise<boolean> {
    const input = { ...reopening, condition, version: reopening.version && versionText(reopening.version) };
    return (await this.#change(journals.REOPEN, queue, [input])) === 1;
  }

  async search(queue: string, search: JobIndexSearch, limit: number): Promise<readonly string[]> {
    return (await this.#call<string[]>(index.SEARCH, queue, { ...keyRangeOf(search), limit })).map(positionIn);
  }

  async countPhase(queue: string, phase: JobPhase, limit: number): Promise<number> {
    return Math.min(limit, await this.#call<number>(index.COUNT, queue, keyRangeOf({ phase, isReversed: false })));
  }

  async addToIndex(queue: string, jobs: readonly UnindexedJob[]): Promise<void> {
    const input = jobs.map((job) => ({ ...job, terms: termsText(job.terms), isCancelled: isCancelled(job.phase) }));
    await this.#call(index.ADD_TO_INDEX, queue, input);
  }

  async load(queue: string, reads: readonly JournalRead[]): Promise<JournalPage> {
    return pageOf(reads, await this.#call<[number, string | undefined][]>(journals.LOAD, queue, reads));
  }

  async maintain(queue: string, retention: QueueRetention): Promise<boolean> {
    type Reply = Readonly<Record<'hasMore' | 'exists', boolean>>;
    const { hasMore, exists } = await this.#call<Reply>(scripts.MAINTAIN, queue, retention);
    if (exists) await this.#directory.register(queue, false);
    return hasMore;
  }

  cancel(queue: string, ids: readonly string[], only?: CancelledJobs, condition?: JobCondition): Promise<number> {
    return this.#change(scripts.CANCEL, queue, {
      ids: [...new Set(ids)],
      condition,
      ...(only === 'queued' ? { isQueuedOnly: true } : only),
    });
  }

  redrive(queue: string, which: readonly string[] | number, condition?: JobCondition): Promise<number> {
    const input = typeof which === 'number' ? { limit: which } : { ids: [...new Set(which)], condition };
    return this.#change(scripts.REDRIVE, queue, input);
  }

  purge(queue: string, state: EndedJobState, limit: number): Promise<number> {
    return this.#call(scripts.PURGE, queue, { state, limit });
  }

  update(queue: string, ids: readonly string[], { priority, due }: QueueJobChange): Promise<number> {
    const input = { ids: [...new Set(ids)], priority, due: due && { ...due, delayMs: Math.ceil(due.delayMs) } };
    return this.#change(scripts.UPDATE, queue, input);
  }

  delete(queue: string, ids: readonly string[], state?: FinishedJobState, condition?: JobCondition): Promise<number> {
    return this.#call(scripts.DELETE, queue, { ids: [...new Set(ids)], state, condition });
  }

  async setPaused(queue: string, isPaused: boolean): Promise<void> {
    await this.#change(scripts.SET_PAUSED, queue, { isPaused });
    if (isPaused) await this.#directory.register(queue, true);
  }

  async get(queue: string, ids: readonly string[], valueMaxBytes?: number): Promise<readonly StoredQueueJob[]> {
    return storedOf(await this.#call<Found>(scripts.GET, queue, { ids: [...new Set(ids)], valueMaxBytes }));
  }

  async list(
    queue: string,
    state: QueueJobState,
    limit: number,
    cursor?: string,
    valueMaxBytes?: number,
    range?: FinishRange,
  ): ReturnType<QueueStore['list']> {
    const stages: readonly string[] = state === 'waiting' ? [...WAITING_STAGES, 'versioned'] : [state];
    const [, stage, score, ref] = CURSOR.exec(cursor ?? '') ?? [];
    const first = cursor === undefined ? 0 : stages.indexOf(stage!);
    if (first < 0) throw invalidCursor(cursor);
    const reply = await this.#call<Found>(scripts.LIST, queue, {
      stages: stages.slice(first),
      isDue: state === 'waiting',
      isLatestFirst: isFinished(state) && range?.isEarliestFirst !== true,
      ...scripts.scoresOf(range),
      holdsKey: range?.holdsKey,
      limit,
      valueMaxBytes,
      after: cursor && { score, ref },
    });
    return { jobs: storedOf(reply), next: reply.next };
  }

  listKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    return this.#listKey(queue, key, false, limit, cursor);
  }

  listDeadOfKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    return this.#listKey(queue, key, true, limit, cursor);
  }

  async #listKey(queue: string, key: string, isDead: boolean, limit: number, cursor?: string): Promise<KeyedJobs> {
    const after = checkCursor(cursor, /^[\da-f]{36}$/);
    for (;;) {
      const refs = await this.#call<string[] | null>(LIST_KEY, queue, { key, isDead, limit, after });
      if (refs !== null) return { ids: refs.map((ref) => ref.slice(SEQ_DIGITS)), next: refs[limit - 1] };
    }
  }

  async counts(queue: string, limit: number): Promise<QueueCounts> {
    const counts = await this.#call<QueueCounts>(scripts.COUNTS, queue, {});
    const count = (state: QueueJobState): number => Math.min(limit, counts[state]);
    return {
      waiting: count('waiting'),
      delayed: count('delayed'),
      running: count('running'),
      completed: count('completed'),
      dead: count('dead'),
      cancelled: count('cancelled'),
      isPaused: counts.isPaused,
    };
  }

  waitingMs(queue: string): Promise<number> {
    return this.#call(scripts.WAITING_MS, queue, {});
  }

  names(): Promise<readonly string[]> {
    return this.#directory.names();
  }

  async *wakeups(queue: string, signal: AbortSignal): AsyncGenerator<void, void> {
    if (this.#subscriber === undefined) return yield* this.#local.listen(queue, signal);
    this.#subscription ??= subscriptionOn(this.#subscriber, this.#channel);
    await this.#subscription.start();
    // The first wake-up is unconditional, because jobs may have been added before the subscription started.
    yield;
    yield* this.#subscription.of(queue, signal);
  }

  endings(queue: string, signal: AbortSignal): AsyncIterable<readonly Ending[] | undefined> {
    return endingsIn(this.#listen(ENDINGS, queue, signal));
  }

  outputs(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#listen(OUTPUTS, queue, signal) as AsyncIterable<void>;
  }

  async *#listen(suffix: string, queue: string, signal: AbortSignal): AsyncGenerator<string | undefined, void> {
    if (this.#subscriber === undefined) return;
    const subscription = this.#announcements.get(suffix) ?? subscriptionOn(this.#subscriber, this.#channel + suffix);
    this.#announcements.set(suffix, subscription);
    await subscription.start();
    yield undefined;
    yield* subscription.detailsOf(queue, signal, joinedEndings);
  }
}
