/** Implements `ShardStore` for Redis. */
import type { DueAnswer, DueQuery } from '../../../ports/due-work.ts';
import type { FinishedJobState, FinishRange, NewQueueJob, QueueStore } from '../../../ports/queue-store.ts';
import { EngineError, messageOf } from '../../../runtime/errors/engine-error.ts';
import {
  type FinishedPosition,
  type ForwardWrite,
  type ShardStore,
  type StoredForward,
  shardNamed,
} from '../../queue-shards/shard-store.ts';
import { codeOf, type Run } from '../client.ts';
import type { RedisDue } from '../due.ts';
import { listenOnShard, type RedisSubscriber } from '../subscriber.ts';
import type { Attach } from './attachments.ts';
import { type Call, callOf } from './calls.ts';
import { addedIn, type Found, inputOfJob, storedOf } from './conversions.ts';
import { queueKey, SEQ_DIGITS } from './layout.ts';
import { ADD, type AddReply, LIST, scoresOf } from './scripts.ts';
import * as scripts from './shard-scripts.ts';

export interface RedisShardsOptions {
  readonly run: Run;
  readonly prefix: string;
  readonly queues: QueueStore;
  readonly due: RedisDue;
  readonly subscriber: RedisSubscriber | undefined;
}

const replyIn = (error: unknown): unknown => (error instanceof EngineError ? error.cause : undefined);

export class RedisShards implements ShardStore {
  readonly queues: QueueStore;
  readonly #options: RedisShardsOptions;
  readonly #call: Call;

  constructor(options: RedisShardsOptions) {
    this.queues = options.queues;
    this.#options = options;
    this.#call = callOf(options.run, options.prefix);
  }

  due(queries: readonly DueQuery[]): Promise<readonly (DueAnswer | undefined)[]> {
    return this.#options.due.answer(queries);
  }

  async fixCount(queue: string, count: number): Promise<number> {
    const { run, prefix } = this.#options;
    return Number(await run(scripts.FIX_COUNT, [queueKey(prefix, queue, 'meta')], [String(count)]));
  }

  countIn(error: unknown): number | undefined {
    const reply = replyIn(error);
    return codeOf(reply) === 'SHARDS' ? Number(/SHARDS (\d+)/.exec(messageOf(reply))![1]) : undefined;
  }

  listen(shard: string): void {
    const { subscriber, prefix } = this.#options;
    if (subscriber !== undefined) listenOnShard(subscriber, queueKey(prefix, shard, 'meta'));
  }

  isForwarded(error: unknown): boolean {
    return codeOf(replyIn(error)) === 'FORWARDED';
  }

  async probe(shard: string, jobs: readonly NewQueueJob[]): Promise<readonly (string | undefined)[]> {
    const input = (attach: Attach): object => jobs.map((job) => ({ ...inputOfJob(job, attach), isProbe: true }));
    return addedIn(await this.#call<AddReply>(ADD, shard, input), jobs);
  }

  async reserve(home: string, writes: readonly ForwardWrite[]): Promise<readonly (StoredForward | undefined)[]> {
    const input = { home: shardNamed(home)!.index, writes };
    return (await this.#call<(StoredForward | false)[]>(scripts.RESERVE, home, input)).map((each) => each || undefined);
  }

  confirm(home: string, writes: readonly ForwardWrite[]): Promise<readonly boolean[]> {
    return this.#call(scripts.CONFIRM, home, writes);
  }

  async locate(home: string, ids: readonly string[]): Promise<readonly (number | undefined)[]> {
    const shards = await this.#call<(number | false)[]>(scripts.LOCATE, home, { home: shardNamed(home)!.index, ids });
    return shards.map((shard) => (shard === false ? undefined : shard));
  }

  forwardsToCheck(home: string, which: 'due' | 'all'): Promise<readonly StoredForward[]> {
    return this.#call(scripts.FORWARDS_TO_CHECK, home, { isAll: which === 'all' });
  }

  async listFinished(
    shard: string,
    state: FinishedJobState,
    limit: number,
    last: FinishedPosition | undefined,
    valueMaxBytes: number | undefined,
    range: FinishRange,
  ): ReturnType<ShardStore['listFinished']> {
    const after = last && { score: String(last.timeMs), ref: last.seq.toString(16).padStart(SEQ_DIGITS, '0') };
    const isLatestFirst = range.isEarliestFirst !== true;
    const input = { stages: [state], isLatestFirst, ...scoresOf(range), limit, valueMaxBytes, after };
    const reply = await this.#call<Found>(LIST, shard, input);
    const jobs = storedOf(reply).map((job, at) => {
      const { due, ref } = reply.found![at]!.job;
      return { ...job, timeMs: due, seq: Number.parseInt(ref.slice(0, SEQ_DIGITS), 16) };
    });
    return { jobs, hasMore: reply.next !== undefined };
  }
}
