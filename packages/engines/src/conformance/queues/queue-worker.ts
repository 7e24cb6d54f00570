/** Calls a `QueueStore` directly, in the place of a worker. */
import type {
  ClaimedQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueJobState,
  QueueOutcome,
  QueueRetention,
  QueueStore,
} from '../../ports/queue-store.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectEqual } from '../expect.ts';
import type { EngineCase } from '../subject.ts';
import { type QueueWorld, queueCase } from './queue-case.ts';

export const HOUR_MS = 3_600_000;
export const KEEP: QueueRetention = { keepMs: HOUR_MS, keepDeadMs: HOUR_MS };
export const COMPLETE: QueueOutcome = { kind: 'complete', result: undefined };

export type Claimed = ClaimedQueueJob & QueueClaim;

export class ManualWorker {
  readonly store: QueueStore<unknown>;
  readonly #world: QueueWorld;

  constructor(world: QueueWorld) {
    this.#world = world;
    this.store = world.client.shared.backend.queues!;
  }

  request(options: Partial<QueueClaimRequest> = {}): QueueClaimRequest {
    const claimId = randomId(this.#world.subject.env);
    return { claimId, isRepeat: false, limit: 100, ttlMs: HOUR_MS, acceptsSuspect: true, ...options };
  }

  async claim(options?: Partial<QueueClaimRequest>): Promise<Claimed[]> {
    const { queue } = this.#world;
    const request = this.request(options);
    await this.store.maintain(queue.name, KEEP);
    const { jobs } = await this.store.exchange(queue.name, [], request);
    return jobs.map((job) => ({ ...job, claimId: request.claimId }));
  }

  /** Claims jobs and checks their payloads, which are given in order and separated by spaces. */
  async expect(payloads: string, what: string, options?: Partial<QueueClaimRequest>): Promise<Claimed[]> {
    const jobs = await this.claim(options);
    expectEqual(jobs.map(({ data }) => JSON.parse(data)).join(' '), payloads, what);
    return jobs;
  }

  /** Returns whether the store accepted it. */
  async settle(job: Claimed | undefined, outcome: QueueOutcome = COMPLETE): Promise<boolean> {
    const settlement = { id: job!.id, claimId: job!.claimId, ...outcome };
    return (await this.store.exchange(this.#world.queue.name, [settlement])).rejected.length === 0;
  }

  /** Waits until no job is running, because the claims have expired. */
  expiry(): Promise<void> {
    const { queue, until } = this.#world;
    return until('the claims to expire', async () => {
      await this.store.maintain(queue.name, KEEP);
      return (await queue.counts()).running === 0;
    });
  }
}

/** Returns the payloads on all pages of a state, calling `betweenPages` after each. */
export async function listAll(
  queue: QueueWorld['queue'],
  state: QueueJobState,
  limit: number,
  betweenPages?: () => Promise<unknown>,
): Promise<string[]> {
  const payloads: string[] = [];
  for (let cursor: string | undefined, isFirst = true; isFirst || cursor !== undefined; isFirst = false) {
    const { jobs, next } = await queue.list(state, { limit, cursor });
    payloads.push(...jobs.map(({ data }) => data));
    cursor = next;
    await betweenPages?.();
  }
  return payloads;
}

export const storeCase = (name: string, run: (worker: ManualWorker, world: QueueWorld) => Promise<void>): EngineCase =>
  queueCase(name, (world) => run(new ManualWorker(world), world));

/** Jobs such as `a1`, whose key is the first letter. */
export const keyed = (payloads: string, keyConcurrentMax: number = 1): { data: string; key: string }[] =>
  payloads.split(' ').map((data) => ({ data, key: data[0]!, keyConcurrentMax }));
