/**
 * The life cycle of a job in `quorate_queue_job`, as SQL expressions for the columns that change. They all refer to the
 * row as it was before. Times are microseconds since the Unix epoch.
 *
 * - `stage` is a `JobStage`. Within it, jobs are ordered by `place`, `due_at` and `seq`.
 * - `place` combines the version and the priority of a claimable job, and is 0 for all others.
 * - `named` says that the application chose the job's id. Retention may then keep the id when it removes the job.
 * - `due_at` is when a waiting job may run, when the claim of a running job expires, and when a finished job finished.
 * - `turn` is the job's key state: whether it is in the line of its key, or has one of its slots.
 * - `hint` is set if the slots of the job's key must be reassigned. Such a row is not deleted.
 * - `phase` is the `JobPhase` of a job that has `terms`, and null for all others.
 * - `signal_count` and `signal_bytes` are the totals of the signals posted to the job, and only grow.
 * - `dropped_count` and `dropped_size` are the parts of those totals that restarts have dropped.
 * - `dedupe_open` is 1 until the job starts, and then null, which takes it out of the unique index.
 */
import type { JobRestart } from '../../../ports/journal-store.ts';
import { type NewQueueJob, type QueueJobChange, SUSPECT_CRASHES } from '../../../ports/queue-store.ts';
import { VERSION_STEP } from '../../support/queues/queue-stages.ts';
import { microseconds, NOW } from '../expressions.ts';

export const IN_LINE = 1;
export const HAS_SLOT = 2;

/** The new value of each column. */
export type Assignments = Readonly<Record<string, string>>;

/**
 * SQL for the value of a job's column `hint`, for a hint that is set at `time`. `maintain` handles hints in ascending
 * order. Each step of the job's priority subtracts about eleven days, so that higher priorities come first.
 */
export const hintAt = (time: string): string => `${time} - priority * 1000000000000`;

/**
 * SQL for a job's next `hint`. It always differs from the previous value. `maintain` clears a hint only if it still has
 * the value that was read, and so cannot clear a newer one.
 */
const NEW_HINT = `greatest(ifnull(hint, 0) + 1, ${hintAt(NOW)})`;

function choose(condition: string, ifTrue: Assignments, ifFalse: Assignments): Assignments {
  const columns = Object.keys({ ...ifTrue, ...ifFalse });
  return Object.fromEntries(
    columns.map((column) => [column, `if(${condition}, ${ifTrue[column] ?? column}, ${ifFalse[column] ?? column})`]),
  );
}

/**
 * Returns the assignments that make a job due at `dueAt`, and put it into the stage `delayed`, `blocked`, `suspect` or
 * `ready`. The arguments are SQL expressions. `turn` comes last, because the other assignments read its old value, and
 * `on duplicate key update` applies them in order.
 */
export function scheduled(
  dueAt: string,
  hasSlot: string = `turn <=> ${HAS_SLOT}`,
  crashes: string = 'crashes',
  priority: string = 'priority',
  version: string = 'version',
): Assignments {
  const needsSlot = `(job_key is not null and not (${hasSlot}))`;
  const isDelayed = `(${dueAt} > ${NOW})`;
  const isSuspect = `${crashes} >= ${SUSPECT_CRASHES}`;
  return {
    stage: `case when ${isDelayed} then 'delayed' when ${needsSlot} then 'blocked' when ${isSuspect} then 'suspect' else 'ready' end`,
    place: `if(${isDelayed} or ${needsSlot}, 0, ${version} * ${VERSION_STEP} - if(${isSuspect}, 0, ${priority}))`,
    hint: `if(${needsSlot}, ${NEW_HINT}, hint)`,
    due_at: dueAt,
    turn: `case when job_key is null then null when ${hasSlot} then ${HAS_SLOT} when key_slots = 1 or not ${isDelayed} then ${IN_LINE} end`,
  };
}

export const SLOT_FREED: Assignments = { turn: 'null', hint: `if(turn is null, hint, ${NEW_HINT})` };

const ifIndexed = (phase: string): string => `if(phase is null, null, ${phase})`;

const finished = (stage: string, phase: string, slot: Assignments = SLOT_FREED): Assignments => ({
  stage,
  phase: ifIndexed(phase),
  place: '0',
  due_at: NOW,
  ...slot,
  dedupe_open: 'null',
});

const TERMINATED: Assignments = finished(`'cancelled'`, `'terminated'`);

/**
 * Returns assignments for the optional fields `names` of `items`. Each sets the column `<name>` to `new_<name>` of the
 * table `given`, unless that is null. A field that no item has gets no assignment, because assigning a blob, even its
 * old value, makes MariaDB create temporary tables on disk.
 */
export function reported(items: readonly object[], names: readonly string[]): Assignments {
  const present = names.filter((name) => items.some((item) => Reflect.get(item, name) !== undefined));
  return Object.fromEntries(present.map((name) => [name, `ifnull(new_${name}, ${name})`]));
}

const HAS_UNSEEN = 'if(inbox_seen is null, false, inbox > inbox_seen)';
const SETTLED_CRASHES = 'if(has_record, 0, crashes)';
const SETTLED_VERSION = 'if(new_version > 0, new_version, version)';

/**
 * The assignments that end a claim. They read the settlement from the table `given`. The caller adds the progress,
 * options, error and result with `reported`.
 */
export const SETTLED: Assignments = {
  ...choose(
    `kind in ('complete', 'fail', 'abandon') or cancelling`,
    finished(
      `case when kind = 'complete' then 'completed' when cancelling or kind = 'abandon' then 'cancelled' else 'dead' end`,
      `case when kind = 'complete' then 'completed' when kind = 'abandon' then ending when cancelling then 'terminated' else 'dead' end`,
      choose(`kind = 'fail' and keeps_slot and key_slots = 1 and not cancelling`, {}, SLOT_FREED),
    ),
    scheduled(
      `if(kind = 'release' and (delay = 0 or ${HAS_UNSEEN}), added_at, ${NOW} + delay)`,
      `(keeps_slot or key_slots = 1 or ${HAS_UNSEEN})`,
      SETTLED_CRASHES,
      'priority',
      SETTLED_VERSION,
    ),
  ),
  version: SETTLED_VERSION,
  crashes: SETTLED_CRASHES,
  attempt: `attempt - (kind = 'release')`,
  settled_by: 'request',
};

/** Like `SETTLED`, for a release that restarts a run. The caller also assigns the new payload. */
export const restarted = ({ data, signals }: JobRestart): Assignments => ({
  ...SETTLED,
  size: `${Buffer.byteLength(data)}`,
  inbox_closed: '0',
  dropped_count: `least(signal_count, dropped_count + ${signals.count})`,
  dropped_size: `least(signal_bytes, dropped_size + ${signals.sizeBytes})`,
});

export const renewed = (ttlUs: number): Assignments => ({ due_at: `${NOW} + ${ttlUs}` });

/** Claims a job. The caller adds `last_claim`. */
export const claimed = (ttlUs: number): Assignments => ({
  stage: `'running'`,
  place: '0',
  due_at: `${NOW} + ${ttlUs}`,
  last_start: NOW,
  attempt: 'attempt + 1',
  dedupe_open: 'null',
});

/**
 * The assignments that raise a job's inbox length to include a new message. A delayed job also becomes due now, if the
 * message is urgent or the job has been claimed before. The table `given` must have `new_length` and `is_urgent`.
 */
export const POSTED: Assignments = {
  ...choose(`stage = 'delayed' and (is_urgent or last_start is not null)`, scheduled(NOW), {}),
  inbox: 'greatest(inbox, new_length)',
};

export const PROMOTED: Assignments = scheduled('due_at');

export const EXPIRED: Assignments = {
  ...choose('cancelling', TERMINATED, scheduled('added_at', 'true', 'crashes + 1')),
  crashes: 'crashes + 1',
};

export const GIVEN_SLOT: Assignments = scheduled(`greatest(due_at, ${NOW})`, 'true');

/** SQL for whether a job is waiting or delayed. */
export const IS_QUEUED = `stage in ('ready', 'suspect', 'blocked', 'delayed')`;

export const dueAfter = (time: string, { delayMs, runAtMs = 0 }: Pick<NewQueueJob, 'delayMs' | 'runAtMs'>): string =>
  `greatest(${time} + ${microseconds(delayMs)}, ${Math.ceil(runAtMs)} * 1000)`;

/**
 * SQL for the due time of a debounced job: `wanted`, but at most `waitMaxMs` after the job was added. A job that is
 * already due and past that limit keeps its `due_at`.
 */
export const dueWithin = (wanted: string, waitMaxMs: string): string =>
  `least(${wanted}, greatest(added_at + (${waitMaxMs}) * 1000, least(due_at, ${NOW})))`;

export function updated({ priority, due }: QueueJobChange): Assignments {
  const wanted = due && dueAfter(NOW, due);
  const dueAt = wanted === undefined ? 'due_at' : `if(${wanted} > ${NOW}, ${wanted}, least(due_at, ${NOW}))`;
  const keepsSlot = wanted === undefined ? 'true' : `(key_slots = 1 or ${wanted} <= ${NOW})`;
  const rank = priority === undefined ? 'priority' : `(${priority})`;
  return { ...scheduled(dueAt, `(turn <=> ${HAS_SLOT} and ${keepsSlot})`, 'crashes', rank), priority: rank };
}

export const CANCELLED: Assignments = choose(`stage = 'running'`, { cancelling: '1' }, TERMINATED);

/** Cancels a job that has never been claimed. The caller adds the result. */
export const CANCELLED_UNCLAIMED: Assignments = finished(`'cancelled'`, `'cancelled'`);

export const ONLY_ID: Assignments = {
  stage: `'expired'`,
  size: '0',
  data: `'null'`,
  options: 'null',
  progress: 'null',
  result: 'null',
  error: 'null',
  job_key: 'null',
};

/**
 * Frees the id of a cancelled job, so that a new job can take it. The row may carry a hint, so it is not deleted yet.
 * It gets another id and the stage `expired`, and `maintain` deletes it later.
 */
export const REPLACED: Assignments = { id: `concat('replaced ', hex(seq))`, stage: `'expired'`, due_at: '0' };

export const REDRIVEN: Assignments = {
  ...scheduled(NOW, `turn <=> ${HAS_SLOT}`, '0'),
  attempt: '0',
  crashes: '0',
  phase: ifIndexed(`'open'`),
};

/** The assignments that make a finished job wait again. The caller also assigns the new payload. */
export const reopened = (size: string, version: string): Assignments => ({
  ...REDRIVEN,
  ...scheduled(NOW, `turn <=> ${HAS_SLOT}`, '0', 'priority', version),
  version,
  size,
  result: 'null',
  error: 'null',
  cancelling: '0',
  inbox_closed: '0',
});
