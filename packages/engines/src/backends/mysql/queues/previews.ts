/**
 * Previews shorten a claim, which normally takes three statements: it reads candidates, updates them, and reads the
 * jobs that it has won. If a poll finds just one claimable job in a queue, it also reads that job. The next claim then
 * needs only the update, which checks that the job has not changed since.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { ClaimedQueueJob, QueueClaimRequest } from '../../../ports/queue-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Row } from '../client.ts';
import { NOW } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { listColumns, listsIn } from './claimed-lists.ts';
import { claimedColumns, claimedOf } from './reading.ts';

/**
 * The largest payload of a job that gets a preview. Every idle worker reads the payload for its preview, but only one
 * worker gets the job, so the other reads are wasted.
 */
const PAYLOAD_MAX_BYTES = 16_384;
/** How long a preview may be used. The limit is short, because a more urgent job may be added after the poll. */
const AGE_MAX_MS = 20;
const QUEUES_MAX = 100;

/**
 * SQL for a text that shows whether a job has changed since its preview. Every change of a job's payload, options or
 * lists also changes one of these columns.
 */
export const STAMP = `concat_ws(' ', due_at, duplicates, attempt, crashes, inbox, last_claim, settled_by)`;

/**
 * SQL for how many milliseconds a job has been due. It is null if a release or a crash has returned the job to the
 * front of the queue, because that resets `due_at` to `added_at`.
 */
export const WAITED: string = `if(last_start is not null and due_at = added_at, null, (${NOW} - due_at) div 1000)`;

export const waitedIn = (row: Row): number | undefined => (row['waited'] === null ? undefined : Number(row['waited']));

export interface Preview {
  readonly seq: number;
  readonly stamp: string;
  /** The job that `claimNext` returns if its claim succeeds. `attempt` already counts that claim. */
  readonly job: ClaimedQueueJob;
  /**
   * The time until `maintain` is next due, as of the poll. A claim of `job` may expire sooner, so `claimNext` limits
   * this value to the claim's `ttlMs`.
   */
  readonly dueInMs: number | undefined;
}

interface Kept extends Preview {
  readonly version: number;
  readonly keyQueue: string | undefined;
  readonly readAt: number;
}

/**
 * Returns the columns that a poll selects from a job's row, for `Previews.add`. If `keyQueue`, an SQL expression for a
 * queue's name, is set, they include the `listColumns`.
 */
export const previewColumns = (tables: Tables, keyQueue: string | undefined): string =>
  `seq, version, ${STAMP} as stamp, ${WAITED} as waited, ${claimedColumns(`if(size <= ${PAYLOAD_MAX_BYTES}, data, null)`)}
${keyQueue === undefined ? '' : `, ${listColumns(tables, keyQueue)}`}`;

export class Previews {
  readonly #clock: EngineEnv['clock'];
  readonly #byQueue = new LruMap<Kept>(QUEUES_MAX);

  constructor({ clock }: EngineEnv) {
    this.#clock = clock;
  }

  /**
   * Stores the preview of a queue, from a row of `previewColumns`. Does nothing if the payload was too large to read.
   */
  add(queue: string, keyQueue: string | undefined, row: Row, dueInMs: number | undefined): void {
    if (row['data'] === null) return;
    const [attempt, waitedMs] = [Number(row['attempt']) + 1, waitedIn(row)];
    const job = { ...claimedOf(row), attempt, waitedMs, ...(keyQueue !== undefined && listsIn(row)) };
    const [seq, stamp, version] = [Number(row['seq']), String(row['stamp']), Number(row['version'])];
    this.#byQueue.set(queue, { seq, stamp, job, dueInMs, version, keyQueue, readAt: this.#clock.monotonic() });
  }

  /**
   * Removes the preview of a queue. Returns it only if it is recent, and matches the `keyQueue` and `versions` of
   * `claim`.
   */
  take(queue: string, claim: QueueClaimRequest | undefined): Preview | undefined {
    const kept = this.#byQueue.peek(queue);
    if (kept === undefined) return undefined;
    this.#byQueue.delete(queue);
    if (claim === undefined || claim.keyQueue !== kept.keyQueue) return undefined;
    const hasVersion = kept.version === 0 || claim.versions?.includes(kept.version) === true;
    return hasVersion && this.#clock.monotonic() - kept.readAt <= AGE_MAX_MS ? kept : undefined;
  }
}
