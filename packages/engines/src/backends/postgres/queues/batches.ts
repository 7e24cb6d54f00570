/**
 * A batch is one row of the table `queueBatch` that holds the claim of many plain jobs. A large claim inserts that row
 * and leaves the jobs' own rows unchanged. A job in a batch is therefore running, although its `state` is `waiting`.
 * See docs/internals/queues.md#batches.
 *
 * Only a job that has never been claimed can join a batch. A statement that ends or extends the job's claim first
 * writes that claim to the job's row. From then on only the row counts, so it is harmless if a batch still lists the
 * job.
 */
import type { MigrationStep } from '../../sql/migrations.ts';
import { internalFunction } from '../migrations/functions.ts';
import { table } from '../migrations/steps.ts';
import { quoteLiteral, type Tables } from '../schema.ts';
import { after, GIVEN, IN_QUEUE, idIn, NOW } from './fragments.ts';

/** The fewest jobs in a batch. For fewer, a batch costs about as much as it saves. */
export const BATCH_MIN = 32;
/**
 * Limits the jobs in batches, because every claim has to skip all of them. A claim of n plain jobs makes a new batch
 * only if the queue's existing batches hold fewer than `BATCHED_FACTOR_MAX` × n jobs.
 */
const BATCHED_FACTOR_MAX = 8;

/** An SQL condition that is true for a job that is in a batch, or may join one. */
export const IS_PLAIN = `(last_claim is null and state = 'waiting' and key is null and dedupe_key is null and not named)`;

/** SQL that identifies a batch. The claim's id is not enough, because a repeated request may make a second batch. */
const BATCH_KEY = 'claim || extract(epoch from claimed_at)';

/**
 * SQL for the name of a marker row in the table of queues. Each new batch of `queue` updates that row, which lets a
 * transaction with an older snapshot detect the batch (see `batchedJobsFunction`). All queues share 64 markers.
 */
const markerOf = (queue: string): string => `chr(1) || 'batches ' || (hashtext(${queue}) & 63)`;

/**
 * Creates the SQL function that finds the jobs that have joined a batch since the calling statement began. Locking a
 * job does not reveal that, because a batch does not change the job's row. The function is volatile, so it takes a new
 * snapshot. It returns the jobs of all batches that are not in `known`.
 *
 * At `repeatable read` and `serializable`, the function gets no new snapshot, so it cannot see new batches. Instead it
 * tries to insert the marker row (`markerOf`), which causes a serialization failure if a batch has been added.
 *
 * The tables are arguments, so that the function survives a renaming of its schema. As a result, PostgreSQL plans the
 * function's query on each call. The function skips the query if the new snapshot equals the caller's (`seen`), because
 * nothing has committed in between.
 */
export const batchedJobsFunction = ({ queueBatchedJobs: name }: Tables): MigrationStep =>
  internalFunction({
    name,
    header: '(batches regclass, queues regclass, queue text, known text[], seen text) returns setof text volatile',
    body: `begin
    if current_setting('transaction_isolation') not like 'read%' then
      execute format('insert into %s (name) values ($1) on conflict do nothing', queues) using ${markerOf('queue')};
    elsif txid_current_snapshot()::text = seen then
      return;
    end if;
    return query execute format('select unnest(jobs) from %s where queue = $1 and ${BATCH_KEY} <> all ($2)', batches) using queue, known;
  end`,
  });

export const batchSchema = (tables: Tables): MigrationStep[] => [
  table(
    tables.queueBatch,
    `queue text collate "C",
    claim text collate "C",
    claimed_at timestamptz,
    expires_at timestamptz not null,
    jobs text[] collate "C" not null,
    primary key (queue, claim, claimed_at)`,
  ),
  {
    // Turns off compression of `jobs`. The ids are random digits, which take longer to compress than to write.
    sql: `if exists (select from pg_attribute
      where attrelid = to_regclass(${quoteLiteral(tables.queueBatch)}) and attname = 'jobs' and attstorage = 'x') then
    alter table ${tables.queueBatch} alter jobs set storage external;
  end if;`,
  },
];

/** A query for the ids of the jobs that are listed in a queue's batches. */
export const listedJobs = ({ queueBatch }: Tables, queue: string = '$1'): string =>
  `select unnest(jobs) from ${queueBatch} where queue = ${queue}`;

/** SQL for whether a job is in a batch. `is true` keeps the planner from turning the subquery into a join. */
export const isBatched = (tables: Tables, queue?: string): string =>
  `((${IS_PLAIN} and id in (${listedJobs(tables, queue)})) is true)`;

/** An SQL condition that selects the jobs that are in a batch. It lets PostgreSQL look them up by primary key. */
export const batchedJobs = (tables: Tables): string =>
  `id = any (array(${listedJobs(tables)})) and ${IN_QUEUE} and ${IS_PLAIN}`;

/** SQL for the value of `column`, as text, in the batch that lists the current row's job. */
export const ofBatch = ({ queueBatch }: Tables, column: 'claim' | 'claimed_at'): string =>
  `((select jsonb_object_agg(listed, ${column}) from ${queueBatch}, unnest(jobs) listed where queue = $1) ->> id)`;

/** SQL for the earliest time at which one of a queue's batches expires. */
export const firstExpiry = ({ queueBatch }: Tables, queue: string = '$1'): string =>
  `(select min(expires_at) from ${queueBatch} where queue = ${queue})`;

/**
 * A query for the ids of the jobs in batches that have committed since the statement's snapshot. Its `count(*)` test is
 * always true. It only makes the query run after the CTE named by `locked` has locked all of its rows.
 */
export const newlyBatched = ({ queue, queueBatch, queueBatchedJobs }: Tables, locked: string): string =>
  `select ${queueBatchedJobs}(${quoteLiteral(queueBatch)}, ${quoteLiteral(queue)}, $1::text,
    array(select ${BATCH_KEY} from ${queueBatch} where queue = $1), txid_current_snapshot()::text)
  where (select count(*) from ${locked}) >= 0`;

/**
 * Defines two CTEs: `locked` locks the jobs that meet `condition`, and `batched` lists those of them that are in a
 * batch. It is for changes that are made without a claim, such as a cancellation.
 */
export const lockedJobs = (tables: Tables, condition: string): string => `locked as materialized (
  select id, ${IS_PLAIN} as is_plain from ${tables.queueJob} where ${condition} for no key update
), batched as materialized (
  select id from locked where is_plain and (id in (${listedJobs(tables)}) or id in (${newlyBatched(tables, 'locked')}))
)`;

/** SQL expressions for the claims that are passed to a statement in `$2`. */
export interface GivenClaims {
  /** SQL for a `jsonb` object whose keys are the ids of the jobs. */
  readonly json: string;
  claimOf(id: string): string;
}

/** Returns the `GivenClaims` for `json`, which is SQL for an object that maps each job's id to its `QueueClaim`. */
export const claimObjects = (json: string): GivenClaims => ({
  json,
  claimOf: (id) => `(${json} -> ${id} ->> 'claimId')`,
});

const CLAIM_OBJECTS = claimObjects(GIVEN);

/**
 * An SQL condition that selects the batches whose claim ids are in the JSON parameter `$2`. It searches `$2` as plain
 * text, so it can select too many. That is harmless, because callers also compare the claim ids exactly.
 */
const IS_GIVEN = 'queue = $1 and strpos($2::text, claim) > 0';

/**
 * A condition for the jobs that are running under the given claims, whether a claim is in its job's row or in a batch.
 */
export const heldJobs = ({ queueBatch }: Tables, { json, claimOf }: GivenClaims = CLAIM_OBJECTS): string =>
  `id = any (array(select jsonb_object_keys(${json}))) and ${IN_QUEUE} and (state = 'running' and last_claim = ${claimOf('id')}
    or ${IS_PLAIN} and (id, ${claimOf('id')}) in (select unnest(jobs), claim from ${queueBatch} where ${IS_GIVEN}))`;

/**
 * SQL for the number of a running job's attempts, including the current one. For a job in a batch, the column `attempt`
 * does not include the current attempt yet.
 */
export const ATTEMPT = 'attempt + (last_claim is null)::int';

/**
 * Assignments that copy the claim's id and start time to the row of a job in a batch. They do not change a row that
 * already has its claim. The caller must also set `attempt` to `ATTEMPT`.
 */
export const claimWritten = (
  { queueBatch }: Tables,
  claim: string,
): string => `last_claim = coalesce(last_claim, ${claim}),
  last_start = coalesce(last_start, ((select jsonb_object_agg(claim, claimed_at) from ${queueBatch} where queue = $1) ->> ${claim})::timestamptz)`;

/** Assignments for a job whose claim continues. If the job is in a batch, they move the claim to the job's row. */
export const keptRunning = (tables: Tables, claim: string = CLAIM_OBJECTS.claimOf('id')): string =>
  `state = 'running', attempt = ${ATTEMPT}, ${claimWritten(tables, claim)}`;

/** Defines the CTE `forms_batch` of a claim statement: whether the plain jobs in `picked` are claimed as a batch. */
export const batchDecision = ({ queueBatch }: Tables): string => `forms_batch as materialized (
  select count(*) >= ${BATCH_MIN} and current_setting('transaction_isolation') like 'read%'
    and (select coalesce(sum(cardinality(jobs)), 0) from ${queueBatch} where queue = $1) < ${BATCHED_FACTOR_MAX} * count(*)
  from picked where is_plain
)`;

/** An SQL condition that is true for the rows of the CTE `picked` that join the new batch. */
export const JOINS_BATCH = '(is_plain and (table forms_batch))';

/**
 * The CTEs of a claim statement that insert the new batch, and update the queue's marker row (see `markerOf`). `$3` is
 * the claim's id, and `$4` its TTL.
 */
export const batchInsertion = ({ queue, queueBatch }: Tables): string => `batch as (
  insert into ${queueBatch} (queue, claim, claimed_at, expires_at, jobs)
  select $1::text, $3::text, ${NOW}, ${after('$4')}, array_agg(id) from picked where ${JOINS_BATCH} having count(*) > 0 returning 1
), marked as (
  insert into ${queue} as marker (name) select ${markerOf('$1::text')} from batch on conflict (name) do update set epoch = marker.epoch + 1
)`;

/** The CTEs of a settlement that remove the settled jobs from their batches, and delete batches that become empty. */
export function batchRemoval({ queueBatch }: Tables, { claimOf }: GivenClaims): string {
  const others = `select listed from unnest(jobs) listed where ${claimOf('listed')} is distinct from claim`;
  // Jobs end roughly in their order, so a look at the last one usually saves the scan of the others.
  const isEmptied = `case when ${claimOf('jobs[cardinality(jobs)]')} = claim then not exists (${others}) end`;
  return `emptied as (
  delete from ${queueBatch} where ${IS_GIVEN} and ${isEmptied} returning ctid
), shortened as (
  update ${queueBatch} set jobs = array(${others}) where ${IS_GIVEN} and ctid <> all (array(table emptied))
)`;
}

/**
 * The statement that ends the claims of expired batches, by applying the assignments `recovery` to their jobs. It skips
 * locked jobs, and keeps their batch for a later call.
 */
export function batchExpiry(tables: Tables, recovery: string): string {
  const { queueJob, queueBatch } = tables;
  return `with expired as materialized (
  select ctid as tid, jobs from ${queueBatch} where queue = $1 and expires_at <= ${NOW} for update skip locked
), held as materialized (
  select id from ${queueJob} where id = any (array(select unnest(jobs) from expired)) and ${IN_QUEUE} and ${IS_PLAIN}
), unlocked as materialized (
  select id from ${queueJob} where ${idIn('held')} and ${IS_PLAIN} for update skip locked
), recovered as (
  update ${queueJob} set ${recovery}, attempt = ${ATTEMPT},
    last_claim = ${ofBatch(tables, 'claim')}, last_start = ${ofBatch(tables, 'claimed_at')}::timestamptz
  where ${idIn('unlocked')} returning id
) delete from ${queueBatch} where ctid = any (array(select tid from expired))
  and not jobs && array(table held except table recovered)`;
}
