/**
 * The stored format of a queue in a Quorate cluster, under `<prefix>/queue/<format>/<name>/`. Names and keys are
 * percent-encoded. Times are milliseconds since the Unix epoch, on the wall clock of the process that wrote them.
 *
 * - `job/<id>`, `data/<id>`, `result/<id>`: a {@link Job} as JSON, its payload and its result.
 * - The index keys of {@link indexOf}. They change in the same transaction as their job.
 * - `hint/<position><id>`: asks for the slots of the key in its value to be reassigned.
 * - `epoch`: written with each assignment of slots, so that only one succeeds at a time.
 * - `wake`: written when jobs may have become claimable. Idle workers watch it.
 * - `paused`: exists while the queue is paused.
 * - `batch/<id>`, `chunk/<id>/<position>`: an `add` that needs several requests.
 */
import { PRIORITY_MAX } from '../../../ports/queue-store.ts';
import type { JobStage } from '../../support/queue-stages.ts';

export const FORMAT = 1;

export interface Job {
  readonly id: string;
  /** The position at which it was added. */
  readonly seq: string;
  /** Its position among the claimable jobs of its priority. */
  readonly place: string;
  readonly stage: JobStage;
  readonly added: number;
  /** When it may run, when its claim expires, or when it finished. */
  readonly due: number;
  /** The length of the payload. */
  readonly size: number;
  readonly priority: number;
  readonly attempt: number;
  readonly crashes: number;
  readonly options?: string | undefined;
  readonly key?: string | undefined;
  /** The number of slots of its key. */
  readonly limit: number;
  /** Whether it is in the line of its key, or has a slot. */
  readonly turn?: 'line' | 'slot' | undefined;
  readonly dedupe?: string | undefined;
  readonly claim?: string | undefined;
  readonly cancelling?: true | undefined;
  readonly started?: number | undefined;
  readonly progress?: string | undefined;
  readonly error?: string | undefined;
}

const ID_LENGTH = 24;
const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

/**
 * Orders events without a counter, on which all writers would conflict. `revision` comes from a read that precedes the
 * write, so it is greater than that of any write that had been acknowledged by then.
 */
export const positionOf = (revision: number, index: number): string => hex(revision, 14) + hex(index, 4);

const TIME_DIGITS = 14;
export const timeKey = (ms: number): string => hex(Math.max(0, Math.floor(ms)), TIME_DIGITS);

/** Returns the time in an index key of a stage that is ordered by time. */
export const timeIn = (key: string): number =>
  Number.parseInt(key.slice(key.lastIndexOf('/') + 1).slice(0, TIME_DIGITS), 16);

export const idIn = (key: string): string => key.slice(-ID_LENGTH);

/** The stages that count towards the limit of the backlog are under this prefix. */
export const BACKLOG = 'open/';

export const stagePrefix = (stage: JobStage): string =>
  `${stage === 'completed' || stage === 'cancelled' ? 'done/' : BACKLOG}${stage}/`;

export const linePrefix = (key: string): string => `line/${encodeURIComponent(key)}/`;
export const slotPrefix = (key: string): string => `slot/${encodeURIComponent(key)}/`;
export const dedupeKey = (key: string): string => `dedupe/${encodeURIComponent(key)}`;

function orderOf({ stage, priority, place, seq, due }: Job): string {
  if (stage === 'ready' || stage === 'suspect') return hex(PRIORITY_MAX - priority, 3) + place;
  return stage === 'blocked' ? seq : timeKey(due) + seq;
}

/** Returns the index keys of a job, with their values. */
export function indexOf(job: Job): Map<string, string> {
  const { id, key, turn, dedupe } = job;
  const index = new Map([[stagePrefix(job.stage) + orderOf(job) + id, job.claim ?? '']]);
  if (turn === 'line') index.set(linePrefix(key!) + job.seq + id, String(job.limit));
  if (turn === 'slot') index.set(slotPrefix(key!) + id, '');
  if (dedupe !== undefined) index.set(dedupeKey(dedupe), id);
  return index;
}
