/**
 * Claims jobs from the shards of a queue. It visits the shards in rounds, and a round includes each shard that had work
 * when the round began. Each claim goes to a single shard, usually in the same request as the settlements for that
 * shard. A request therefore carries as many jobs as it would without shards.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { QueueClaimRequest, QueueExchange, QueueSettlement } from '../../ports/queue-store.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { locate } from './forwards.ts';
import { allOf, grouped, type ShardSet } from './shard-set.ts';

/** How long claims keep going to one shard. After this time they move to the next, even if the first still has jobs. */
const VISIT_MS = 20;
const ATTEMPTS_REMEMBERED = 1000;
const HELD_REMEMBERED = 100_000;

/** One attempt of a claim request. An attempt can try several shards, and `shard` is the latest of them. */
interface Attempt {
  shard: number | undefined;
}

export class ShardedClaims {
  readonly #shards: ShardSet;
  /** The shard of each job that this process has claimed, by job id. */
  readonly #held = new LruMap<number>(HELD_REMEMBERED);
  /**
   * The latest attempt of each claim request, by claim id. A retry must first go to the shard to which the previous
   * attempt was last sent, because that attempt may have claimed jobs there.
   */
  readonly #attempts = new LruMap<Attempt>(ATTEMPTS_REMEMBERED);
  /** When each shard needs maintenance, as far as is known. */
  readonly #dueAt: number[];
  /** The shards that remain in the current round. Claims go to the first of them. */
  #round: readonly number[] = [];
  #visitEndsAt: number | undefined;
  /** The shard that was sent the latest claim. The next round of visits starts with the shard after it. */
  #last: number;

  constructor(shards: ShardSet) {
    this.#shards = shards;
    this.#dueAt = shards.names.map(() => Number.POSITIVE_INFINITY);
    this.#last = shards.env.random.stream('shards').below(shards.names.length);
  }

  /** Returns the shard of each job. It needs no request for those that this process has claimed. */
  async shardsOf(jobs: readonly { readonly id: string }[]): Promise<number[]> {
    const known = jobs.map(({ id }) => this.#held.peek(id));
    const others = jobs.filter((_, at) => known[at] === undefined).map(({ id }) => id);
    const located = (others.length === 0 ? [] : await locate(this.#shards, others, 'none')).values();
    return known.map((shard) => shard ?? located.next().value!);
  }

  /** Forgets the shard of a job. Call it when the job's claim has ended. */
  forget(id: string): void {
    this.#held.delete(id);
  }

  /** Forgets when the shards need maintenance. Call it before maintaining all of them. */
  forgetDue(): void {
    this.#dueAt.fill(Number.POSITIVE_INFINITY);
  }

  async exchange(settlements: readonly QueueSettlement[], claim?: QueueClaimRequest): Promise<QueueExchange> {
    if (claim?.runningMax !== undefined) throw noRunningMax(this.#shards.queue);
    const groups = grouped(settlements, await this.shardsOf(settlements));
    const attempt = claim && this.#begin(claim);
    const first = attempt?.shard;
    if (first !== undefined && !groups.has(first)) groups.set(first, []);
    const responses = await allOf(
      [...groups].map(([shard, own]) => this.#exchangeWith(shard, own, shard === first ? claim : undefined)),
    );
    let jobs = responses.flatMap((response) => response.jobs);
    if (claim !== undefined && jobs.length === 0) jobs = [...(await this.#claimInNewRound(claim, attempt!))];
    const dueInMs = Math.max(0, Math.min(...this.#dueAt) - this.#now);
    const rejected = responses.flatMap((response) => response.rejected);
    return { jobs, rejected, dueInMs: Number.isFinite(dueInMs) ? dueInMs : undefined };
  }

  get #now(): number {
    return this.#shards.env.clock.monotonic();
  }

  #begin({ claimId }: QueueClaimRequest): Attempt {
    const attempt = { shard: this.#attempts.get(claimId)?.shard ?? this.#round[0] };
    this.#attempts.set(claimId, attempt);
    return attempt;
  }

  async #claimInNewRound(claim: QueueClaimRequest, attempt: Attempt): Promise<QueueExchange['jobs']> {
    const round = await this.#shardsWithWork(claim);
    for (const [at, shard] of round.entries()) {
      // Stop if the worker has retried this claim request in the meantime. The worker no longer waits for the old
      // `attempt`, so it would never run the jobs that this attempt claims.
      if (this.#attempts.peek(claim.claimId) !== attempt) break;
      this.#round = round.slice(at);
      attempt.shard = shard;
      const { jobs } = await this.#exchangeWith(shard, [], claim);
      if (jobs.length > 0) return jobs;
    }
    return [];
  }

  async #shardsWithWork({ versions }: QueueClaimRequest): Promise<number[]> {
    const { names, store } = this.#shards;
    const answers = await store.due(names.map((name) => ({ kind: 'queue', name, versions })));
    const round: number[] = [];
    for (let step = 1; step <= names.length; step++) {
      const shard = (this.#last + step) % names.length;
      const dueInMs = answers[shard]?.dueInMs ?? 0;
      if (dueInMs === 0) round.push(shard);
      else this.#dueAt[shard] = this.#now + dueInMs;
    }
    return round;
  }

  async #exchangeWith(
    shard: number,
    settlements: readonly QueueSettlement[],
    claim: QueueClaimRequest | undefined,
  ): Promise<QueueExchange> {
    const { names, store } = this.#shards;
    const response = await store.queues.exchange(names[shard]!, settlements, claim);
    for (const { id } of settlements) this.#held.delete(id);
    for (const { id } of response.jobs) this.#held.set(id, shard);
    this.#dueAt[shard] = this.#now + (response.dueInMs ?? Number.POSITIVE_INFINITY);
    if (claim !== undefined) this.#visited(shard, response.jobs.length >= claim.limit);
    return response;
  }

  #visited(shard: number, wasFilled: boolean): void {
    this.#last = shard;
    this.#visitEndsAt ??= this.#now + VISIT_MS;
    if (wasFilled && this.#now < this.#visitEndsAt) return;
    this.#round = this.#round.filter((each) => each !== shard);
    this.#visitEndsAt = undefined;
  }
}

const noRunningMax = (queue: string): EngineError =>
  new EngineError('unsupported', `queue ${queue} has shards, so it cannot enforce queueConcurrentMax`);
