/**
 * The tables of job queues, and the expressions that their indexes share with the statements.
 *
 * A job's `state` is one of the public ones, except that there are three ways to wait, which sort after all others:
 *
 * - `waiting`: it can be claimed, unless a batch has claimed it. See `batches.ts`.
 * - `waiting-key`: it has no slot of its key.
 * - `waiting-time`: it is delayed.
 *
 * Of an `expired` job, only the id and the fingerprint are left. Only a job with a chosen id (`named`) can expire.
 *
 * `due_at` is when a waiting job may run, when the claim of a running job expires, and when a finished job finished.
 */
import { INTAKE_PREFIX } from '../../../ports/queue-intake.ts';
import type { MigrationStep } from '../../sql/migrations.ts';
import { VERSION_STEP } from '../../support/queues/queue-stages.ts';
import { columns, droppedForeignKeys, droppedIndex, identitySequence, index, table } from '../migrations/steps.ts';
import type { Tables } from '../schema.ts';

/**
 * The `URGENCY` of suspects, the jobs that have crashed twice. It sorts after all priorities, so that suspects have
 * their own index range and can be claimed separately.
 */
export const SUSPECT_RANK = 2000;

/** SQL for the sort key of claimable jobs within one version: higher priorities first, and suspects last. */
export const URGENCY: string = `(case when crashes >= 2 then ${SUSPECT_RANK} else -priority end)`;

/**
 * SQL for the sort key that precedes `due_at` in the main index. It orders claimable jobs by version, and then by
 * `URGENCY`. It is 0 for a job whose state is not `waiting`.
 */
export const RANK: string = `(case when state <> 'waiting' then 0 else version * ${VERSION_STEP} + ${URGENCY} end)`;

/**
 * SQL for the sort key, ahead of `seq`, of the jobs that wait for a slot of one key. It is `due_at` if the key has
 * several slots. For an ordered key it is constant, so that a delay does not change the order of its jobs.
 */
export const LINE_TIME = `(case when key_slots > 1 then due_at else '-infinity' end)`;

/** Whether a job with a key is unfinished and has one of the key's slots. */
export const HAS_SLOT = `state in ('waiting', 'waiting-time', 'running')`;

/** Like `HAS_SLOT`, but also true for a dead letter that has kept its slot. */
export const USES_SLOT: string = `(${HAS_SLOT} or keeps_slot)`;

/**
 * SQL for the column `queue`, in a form that the index on `(queue, state, …)` does not match. Lookups by id or key use
 * it to keep the planner from choosing that index. With outdated statistics, the planner would otherwise scan all jobs
 * in a state to find one.
 */
export const QUEUE_NAME = `(queue || '')`;

/**
 * SQL for a job's `JobPhase`, which is indexed only for jobs with search terms (the column `terms`). The column
 * `ending` is set if the job was cancelled with a result.
 */
export const PHASE = `(case when state >= 'running' then 'open' when state = 'cancelled' then coalesce(ending, 'terminated') else state end)`;

/** The sort key of the index of search terms. A term is stored as a `record` of the list `term`. */
export const TERM_KEY = '(record collate "C")';

export const queueSchema = (tables: Tables): MigrationStep[] => [
  table(
    tables.queue,
    `name text collate "C" primary key,
    paused boolean not null default false,
    epoch bigint not null default 0`,
    { fillfactor: 50 },
  ),
  table(
    tables.queueJob,
    `id text collate "C" primary key,
    seq bigint generated always as identity,
    queue text collate "C" not null,
    state text collate "C" not null,
    due_at timestamptz not null,
    priority int not null,
    key text collate "C",
    key_slots int not null,
    dedupe_key text collate "C",
    attempt int not null default 0,
    crashes int not null default 0,
    last_claim text,
    cancelling boolean not null default false,
    added_at timestamptz not null default statement_timestamp(),
    last_start timestamptz,
    size int not null,
    data json not null,
    options json,
    progress json,
    result json,
    error json`,
  ),
  identitySequence(tables.queueJob),
  index(
    'quorate_queue_job_line',
    tables.queueJob,
    `(key, ${QUEUE_NAME}, ${LINE_TIME}, seq) where state = 'waiting-key'`,
  ),
  index('quorate_queue_job_dedupe', tables.queueJob, '(queue, dedupe_key) where dedupe_key is not null', true),
  // Each row asks for the slots of a key to be reassigned.
  table(
    tables.queueHint,
    `seq bigint generated always as identity primary key,
    queue text collate "C" not null,
    key text collate "C" not null,
    due_at timestamptz not null`,
  ),
  identitySequence(tables.queueHint),
  index('quorate_queue_hint_due', tables.queueHint, '(queue, due_at)'),
  table(
    tables.queueListener,
    `queue text collate "C",
    channel text,
    until timestamptz not null,
    primary key (queue, channel)`,
    { isUnlogged: true },
  ),
];

/**
 * Creates the index that orders by priority the jobs waiting for a key with several slots. Without it, assigning a slot
 * would sort all waiting jobs of that key.
 */
export const queuePriorityIndex = (tables: Tables): MigrationStep =>
  index(
    'quorate_queue_job_urgent',
    tables.queueJob,
    `(key, ${QUEUE_NAME}, priority desc, seq, due_at) where state = 'waiting-key' and key_slots > 1`,
  );

/**
 * Adds the columns and indexes for versions, expired jobs, dead letters that keep their slot, the counters of inboxes,
 * the priorities of hints, and the index of runs.
 *
 * It also replaces two indexes that version 4 of the schema used to create: `quorate_queue_job_state` with
 * `quorate_queue_job_order`, and `quorate_queue_job_slot` with `quorate_queue_job_holder`.
 */
export const queueVersionSchema = ({ queueJob, queueList, queueHint }: Tables): MigrationStep[] => [
  columns(
    queueJob,
    [
      'version bigint not null default 0',
      'named boolean not null default false',
      'keeps_slot boolean not null default false',
      'inbox int not null default 0',
      'inbox_closed boolean not null default false',
      'signal_count int not null default 0',
      'signal_bytes bigint not null default 0',
      'terms text',
      'ending text collate "C"',
    ],
    `update ${queueJob} set inbox = progress::text::int, progress = null
      where progress is not null and id in (select id from ${queueList} where list = 'inbox');`,
  ),
  columns(queueHint, ['priority int'], ''),
  index('quorate_queue_hint_urgent', queueHint, `(${QUEUE_NAME}, priority desc) where priority is not null`),
  droppedIndex('quorate_queue_job_state', queueJob),
  droppedIndex('quorate_queue_job_slot', queueJob),
  index('quorate_queue_job_order', queueJob, `(queue, state, ${RANK}, due_at, seq)`),
  index('quorate_queue_job_holder', queueJob, `(key, ${QUEUE_NAME}) where key is not null and ${USES_SLOT}`),
  index('quorate_queue_job_phase', queueJob, `(${QUEUE_NAME}, ${PHASE}, added_at, seq) where terms is not null`),
  index('quorate_queue_list_term', queueList, `(${TERM_KEY}) where list = 'term'`),
  // A foreign key would run a query for each deleted job and for each inserted record. Instead, a trigger deletes a
  // job's records together with the job.
  droppedForeignKeys(queueList),
];

/**
 * Adds the index of dead letters by key. It also frees the slots that dead letters hold in intake queues. Earlier
 * releases let those dead letters keep their slots.
 */
export const queueDeadLetterSchema = ({ queueJob, queueHint }: Tables): MigrationStep[] => [
  index('quorate_queue_job_dead', queueJob, `(key, ${QUEUE_NAME}, seq) where state = 'dead' and key is not null`),
  {
    name: 'release of the keys in intakes',
    sql: `with freed as (
    update ${queueJob} set keeps_slot = false
    where key is not null and state = 'dead' and keeps_slot and starts_with(queue, '${INTAKE_PREFIX}') returning queue, key
  ) insert into ${queueHint} (queue, key, due_at) select queue, key, now() from freed;`,
  },
];

/** The journals, inboxes, outputs and terms of jobs. See `journals.ts`. */
export const queueListTable = (tables: Tables): MigrationStep =>
  table(
    tables.queueList,
    `id text collate "C",
    list text collate "C",
    position int,
    record text not null,
    primary key (id, list, position)`,
  );
