/** The worker's side of `handovers.ts`: stores a waiting claim in the cluster, and watches for jobs and wake-ups. */
import type { AwaitedClaim, ClaimWait, ClaimWaiter, WakeupListener } from '../../../ports/queue-claims.ts';
import type { QueueClaimRequest } from '../../../ports/queue-store.ts';
import { type EngineEnv, sleepUnlessAborted, withTimeout } from '../../../runtime/async/time.ts';
import { followWakeups } from '../../../runtime/async/wakeups.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { versionSpans } from '../../queue-model/job.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';
import type { Operation } from '../client.ts';
import { type Claim, reclaim, withPayloads } from './claims.ts';
import type { Entry } from './directory.ts';
import { type Handover, type WaitingClaim, waitingKey, wakeRevisions } from './handovers.ts';
import type { JobTable } from './job-table.ts';
import { scanClaimable } from './reservations.ts';

/** A waiting claim is renewed when this fraction of its lifetime (`silentMaxMs`) has passed. */
const RENEWAL_FRACTION = 0.7;
/** After a request has failed, the worker starts no waiting claim for this long. */
const RETRY_MS = 1000;

/** One waiting claim. */
interface Wait extends ClaimWait {
  readonly request: QueueClaimRequest;
  readonly key: string;
  readonly wake: number;
  /** Aborted to stop renewing the waiting claim, when the wait has ended or the watch has closed. */
  readonly over: AbortController;
  end(claims: Claim[]): void;
}

export class QuorateClaimWaiter implements ClaimWaiter {
  readonly #env: EngineEnv;
  readonly #table: JobTable;
  /** The latest revision of the key `wake` that was reported to the worker. Undefined while the watch is not open. */
  #wake: number | undefined;
  #wait: Wait | undefined;
  /**
   * The key of a waiting claim that a wake-up has ended, but that is still stored in the cluster. It is deleted in the
   * request that stores the next waiting claim.
   */
  #leftKey: string | undefined;
  #retryAt = Number.NEGATIVE_INFINITY;

  constructor(env: EngineEnv, table: JobTable, listener: WakeupListener) {
    this.#env = env;
    this.#table = table;
    const onWakeup = (revision: number): void => {
      this.#wake = revision;
      if (this.#wait === undefined) return listener.onWakeup();
      this.#leftKey = this.#wait.key;
      // Ending the waiting claim without jobs makes the worker look for jobs itself, so `listener.onWakeup()` is
      // unnecessary here.
      this.#wait.end([]);
    };
    void followWakeups(env, { ...listener, open: () => this.#watch(listener.signal), onWakeup });
  }

  claim(request: QueueClaimRequest, terms: ClaimWait): Promise<AwaitedClaim> | undefined {
    const wake = this.#wake;
    return wake === undefined || this.#env.clock.monotonic() < this.#retryAt
      ? undefined
      : this.#claim(request, terms, wake);
  }

  async *#watch(signal: AbortSignal): AsyncGenerator<number, void> {
    try {
      yield* wakeRevisions(this.#table, signal, (entry) => this.#onHandover(entry));
    } finally {
      this.#wake = undefined;
      this.#wait?.over.abort();
    }
  }

  #onHandover({ value, revision }: Entry): void {
    const wait = this.#wait;
    if (wait === undefined || !value.includes(wait.request.claimId)) return;
    const { job, data, previous, message }: Handover = parseTagged(value);
    if (job.claim !== wait.request.claimId) return;
    const { running } = this.#table;
    running.add({ job, revision });
    const known = running.values.recall(job.id, previous);
    wait.end([{ job, data: data ?? known?.data, last: { journal: known?.lastRecord, inbox: message } }]);
  }

  async #claim(request: QueueClaimRequest, terms: ClaimWait, wake: number): Promise<AwaitedClaim> {
    const table = this.#table;
    const { promise, resolve, reject } = Promise.withResolvers<Claim[]>();
    const over = new AbortController();
    const leave = (): void => {
      if (this.#wait === wait) this.#wait = undefined;
      // Without a reason, `abort()` would create an exception with a stack trace.
      over.abort(null);
    };
    const end = (claims: Claim[]): void => {
      leave();
      resolve(claims);
    };
    const wait: Wait = { ...terms, request, key: waitingKey(table.now, request.claimId), wake, over, end };
    this.#wait = wait;
    this.#stay(wait).catch((error: unknown) => {
      leave();
      reject(error);
    });
    // A job is handed over in the write that makes it claimable, so it has not waited.
    const claims = (await promise).map((claim) => ({ ...claim, waitedMs: 0 }));
    const jobs = await this.#request(() => withPayloads(table, claims, request));
    const leftMs = Math.min(request.ttlMs, ...claims.map(({ job }) => job.due - table.now));
    return { jobs, dueInMs: undefined, ageMs: request.ttlMs - leftMs };
  }

  /**
   * Stores a waiting claim in the cluster, and renews it periodically. Renewing stops when the wait is aborted, when a
   * renewal fails, or when a renewal finds claimable jobs. This method then deletes the claim and ends the wait, unless
   * a handover or a wake-up has already ended the wait.
   */
  async #stay(wait: Wait): Promise<void> {
    const { request, key, signal, over } = wait;
    const table = this.#table;
    const { directory } = table;
    try {
      const left = this.#leftKey === undefined ? [] : [directory.delete(this.#leftKey)];
      this.#leftKey = undefined;
      await this.#request(() => directory.commit([], [], [...left, this.#put(wait)]));
      do await sleepUnlessAborted(this.#env, RENEWAL_FRACTION * wait.silentMaxMs(), signal, over.signal);
      while (!signal.aborted && !over.signal.aborted && (await this.#request(() => this.#renew(wait))));
    } catch {
      // The worker falls back to an ordinary claim, which reports the error if it persists.
    }
    if (this.#wait !== wait) return;
    const wasWaiting = await this.#request(() =>
      directory.commit([directory.exists(key)], [], [directory.delete(key)]),
    );
    if (this.#wait === wait) wait.end(wasWaiting ? [] : await this.#request(() => reclaim(table, request)));
  }

  #put({ key, request: { claimId, ttlMs, versions }, wake, silentMaxMs }: Wait): Operation {
    const { directory, now } = this.#table;
    const claim: WaitingClaim = { claimId, ttlMs, versions, wake, from: now, until: now + silentMaxMs() };
    return directory.put(key, taggedJson(claim));
  }

  /**
   * Renews a waiting claim. Returns false if the claim is no longer stored, or if a job is claimable.
   *
   * The scan for claimable jobs is needed because some jobs cause no wake-up. A worker that makes a job claimable
   * writes no wake-up if it expects to claim that job itself.
   */
  async #renew(wait: Wait): Promise<boolean> {
    const table = this.#table;
    const spans = versionSpans(wait.request.versions);
    const [renewed, ...claimable] = await Promise.all([
      table.directory.commit([table.directory.exists(wait.key)], [], [this.#put(wait)]),
      scanClaimable(table, 'ready', spans, 0),
      scanClaimable(table, 'suspect', spans, 0),
    ]);
    return renewed !== undefined && claimable.every(({ count }) => count === 0);
  }

  async #request<T>(send: () => Promise<T>): Promise<T> {
    try {
      return await withTimeout(this.#env, REQUEST_TIMEOUT_MS, 'a waiting claim', send);
    } catch (error) {
      this.#retryAt = this.#env.clock.monotonic() + RETRY_MS;
      throw error;
    }
  }
}
