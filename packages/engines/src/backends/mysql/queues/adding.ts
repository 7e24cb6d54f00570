/**
 * Builds the `insert` statements that add jobs. They take no lock on a job's key. The insert of a debounced job locks
 * the existing job with the same dedupe key, so that job cannot start before the transaction commits.
 */
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import { inLockOrder, mayCollide } from '../../sql/colliding-jobs.ts';
import type { EveryField } from '../../support/every-field.ts';
import { termsText } from '../../support/queues/job-index.ts';
import { VERSION_STEP } from '../../support/queues/queue-stages.ts';
import { ZERO_IF_WITHIN } from '../driver/in-transaction.ts';
import { ALL, bytes, INSERT, NOW } from '../expressions.ts';
import { bytesIn, inStatements } from '../statement-size.ts';
import { type Given, type JobTable, parametersOf, tableOf } from './job-table.ts';
import { dueAfter, dueWithin, hintAt, IN_LINE, scheduled } from './transitions.ts';

const COLUMNS = `id, queue, priority, job_key, key_slots, dedupe_key, dedupe_open, replaces, size, data, options, version, named,
fingerprint, terms, phase, attempt, added_at, due_at, stage, place, turn, hint`;

/**
 * The `on duplicate key update` assignment for an existing job that an insert collides with. It changes that job's row
 * for two reasons. A transaction can read a row that it has changed, even if the row is newer than its snapshot. Also,
 * the server counts a changed row as two affected rows, which tells the caller that there was a collision.
 */
const COUNTED = 'duplicates = duplicates + 1';

/**
 * Like `COUNTED`, but raises an integer overflow error on purpose if the existing job has a different fingerprint than
 * the new one. The error undoes the whole statement, but not the surrounding transaction.
 */
const COMPARED = `${COUNTED} + ((~0 + ((fingerprint <> values(fingerprint)) is true)) = 0)`;

/**
 * Returns the `on duplicate key update` assignments for debounced jobs. They replace the payload, options and due time
 * of the existing job with the same dedupe key. Their order matters, because each sees the results of the earlier ones.
 */
function replacedTwin(jobs: readonly NewQueueJob[]): string {
  const limits = jobs.flatMap(({ id, waitMaxMs }) => (waitMaxMs === undefined ? [] : `when '${id}' then ${waitMaxMs}`));
  const limited = dueWithin('values(due_at)', `case values(id) ${limits.join(' ')} end`);
  const { due_at: _, ...placed } = scheduled('due_at');
  const dueAt = limits.length === 0 ? 'values(due_at)' : `coalesce(${limited}, values(due_at))`;
  return Object.entries({
    data: 'values(data)',
    size: 'values(size)',
    options: 'values(options)',
    due_at: dueAt,
    ...placed,
  })
    .map(([column, value]) => `${column} = if(values(replaces) and id <> values(id), ${value}, ${column})`)
    .join(',\n');
}

/**
 * The value of the column `dedupe_key` for a job without a dedupe key. It sorts after all UTF-8 text.
 *
 * An insert that collides with an existing dedupe key locks the index gap before that key. Null would sort first, and
 * so could fall into such a gap. Inserts of jobs without a dedupe key would then wait for that lock.
 */
const NO_DEDUPE_KEY = Buffer.of(0xff);

const optionalBytes = (text: string | undefined): Buffer | null => (text === undefined ? null : bytes(text));

/** SQL for a new job's `due_at`, `stage`, `place` and `turn`. In an insert, a value can refer to earlier columns. */
function placement(job: NewQueueJob, offsetUs: number): string {
  const { delayMs, runAtMs = 0, key, keyConcurrentMax } = job;
  const [stage, place, keyState] =
    key === undefined ? [`'ready'`, `version * ${VERSION_STEP} - priority`, 'null'] : [`'blocked'`, '0', `${IN_LINE}`];
  if (delayMs === 0 && runAtMs === 0)
    return `added_at + ${key === undefined ? offsetUs : 0}, ${stage}, ${place}, ${keyState}`;
  const ifDue = (value: string, otherwise: string): string => `if(due_at > added_at, ${otherwise}, ${value})`;
  return `${dueAfter('added_at', job)}, ${ifDue(stage, `'delayed'`)},
${ifDue(place, '0')}, ${keyConcurrentMax === 1 ? keyState : ifDue(keyState, 'null')}`;
}

/**
 * The SQL overhead of one inserted row. It is half the maximum length of that SQL, because `sizeOfJob` counts bytes
 * before hexadecimal encoding doubles them.
 */
const ROW_BYTES = 298;
/** What a job with `waitMaxMs` adds to `ROW_BYTES`. */
const LIMIT_BYTES = 32;

export const sizeOfJob = (table: JobTable, job: NewQueueJob): number =>
  ROW_BYTES +
  (job.waitMaxMs === undefined ? 0 : LIMIT_BYTES) +
  table.queue.length +
  bytesIn([job.data, job.options, job.key, job.dedupeKey, job.fingerprint, termsText(job.terms)]);

/**
 * Returns the `insert` statements for `jobs`, with their parameters. Each has at most `maxBytes` of values.
 *
 * @param isWithin Pass true in an application's transaction. The statements then fail if no transaction is open.
 */
export function insertions(
  table: JobTable,
  jobs: readonly NewQueueJob[],
  isWithin: boolean,
  maxBytes: number,
): [string, unknown[]][] {
  const parts = inStatements(inLockOrder(jobs), ({ job }) => sizeOfJob(table, job), maxBytes);
  return parts.map((part) => insertion(table, part, isWithin));
}

/** Makes the compiler report a new field of `NewQueueJob`, which `insertion` must then handle. */
type StoredJob = EveryField<
  NewQueueJob,
  | 'id'
  | 'isNamed'
  | 'replacesCancelled'
  | 'fingerprint'
  | 'version'
  | 'data'
  | 'options'
  | 'priority'
  | 'delayMs'
  | 'runAtMs'
  | 'key'
  | 'keyConcurrentMax'
  | 'dedupeKey'
  | 'replaces'
  | 'waitMaxMs'
  | 'terms'
>;

function insertion(table: JobTable, part: ReturnType<typeof inLockOrder>, isWithin: boolean): [string, unknown[]] {
  const jobs: StoredJob[] = part.map(({ job }) => job);
  const hinted = new Set<string>();
  const rows = part.map(({ job, offsetUs }, index) => {
    const line = `${job.priority} ${job.key}`;
    const needsHint = job.key !== undefined && !hinted.has(line);
    // One hint for each key and priority is enough. But a job that may be a duplicate might not be inserted, and its
    // hint would be lost with it. In that case, the next job with the same key and priority also gets a hint.
    if (needsHint && !mayCollide(job)) hinted.add(line);
    return `(?, ${isWithin && index === 0 ? ZERO_IF_WITHIN : 0}, ${NOW}, ${placement(job, offsetUs)}, ${needsHint ? hintAt('added_at') : 'null'})`;
  });
  const values = jobs.map((job) => {
    const data = bytes(job.data);
    const key = [optionalBytes(job.key), job.keyConcurrentMax];
    const dedupe =
      job.dedupeKey === undefined ? [NO_DEDUPE_KEY, null, 0] : [bytes(job.dedupeKey), 1, Number(job.replaces)];
    const payload = [data.length, data, optionalBytes(job.options)];
    return [
      bytes(job.id),
      table.queue,
      job.priority,
      ...key,
      ...dedupe,
      ...payload,
      job.version ?? 0,
      Number(job.isNamed === true),
      optionalBytes(job.fingerprint),
      optionalBytes(termsText(job.terms)),
      optionalBytes(job.terms && 'open'),
    ];
  });
  const counted = jobs.some(({ fingerprint }) => fingerprint !== undefined) ? COMPARED : COUNTED;
  const onDuplicate = jobs.some(({ dedupeKey }) => dedupeKey !== undefined)
    ? `${replacedTwin(jobs)},\n${counted}`
    : counted;
  const sql = `${INSERT} into ${table.tables.queueJob} (${COLUMNS}) values ${rows} on duplicate key update ${onDuplicate}`;
  return [sql, values];
}

/**
 * Returns a pair for each of `jobs` that has a dedupe key: the job's id, and the id of the stored job. The two differ
 * if the job was a duplicate, and so was not stored itself. Call it after inserting `jobs`.
 */
export async function idsAfterInsertion(table: JobTable, jobs: readonly NewQueueJob[]): Promise<[string, string][]> {
  const { query, queue, tables } = table;
  const candidates = jobs.flatMap(({ id, dedupeKey }) => (dedupeKey === undefined ? [] : [[id, dedupeKey]]));
  // Finds the existing job with the same dedupe key. A worker may have claimed that job since the insert, which changes
  // its `dedupe_open` from 1 to null. So the query below tries both values.
  const twin = (open: string): string => `(select id from ${tables.queueJob} force index (by_dedupe)
where queue = ? and dedupe_key = dedupe and dedupe_open ${open} order by seq desc limit 1)`;
  const own = `(select id from ${tables.queueJob} where id = wanted)`;
  const ids: [string, string][] = [];
  for (const rows of inStatements(candidates, bytesIn)) {
    const given: Given = { by: 'id', columns: ['dedupe'], rows };
    const found = await query(
      `select wanted, coalesce(${own}, ${twin('= 1')}, ${twin('is null')}, wanted) as kept from ${tableOf(given)} ${ALL}`,
      [queue, queue, ...parametersOf(given)],
    );
    for (const { wanted, kept } of found.rows) ids.push([String(wanted), String(kept)]);
  }
  return ids;
}
