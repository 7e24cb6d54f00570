/** Adds jobs with `insert`, which locks no key. A debounce locks its twin, so that it cannot start before a commit. */
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import { inLockOrder, mayCollide } from '../../sql/colliding-jobs.ts';
import type { EveryField } from '../../support/every-field.ts';
import { termsText } from '../../support/job-index.ts';
import { VERSION_STEP } from '../../support/queue-stages.ts';
import { ZERO_IF_WITHIN } from '../driver/in-transaction.ts';
import { ALL, bytes, INSERT, NOW } from '../expressions.ts';
import { bytesIn, inStatements } from '../statement-size.ts';
import { type Given, type JobTable, parametersOf, tableOf } from './job-table.ts';
import { dueAfter, dueWithin, hintAt, IN_LINE, scheduled } from './transitions.ts';

const COLUMNS = `id, queue, priority, job_key, key_slots, dedupe_key, dedupe_open, replaces, size, data, options, version, named,
fingerprint, terms, phase, attempt, added_at, due_at, stage, place, turn, hint`;

/**
 * A transaction sees the rows that it has changed, even if they are newer than its snapshot. And the server counts a
 * changed row twice, which tells it from a new one.
 */
const COUNTED = 'duplicates = duplicates + 1';

/** Overflows if the id has another fingerprint. That undoes the whole statement, and leaves a transaction usable. */
const COMPARED = `${COUNTED} + ((~0 + ((fingerprint <> values(fingerprint)) is true)) = 0)`;

/** The assignments for a twin. Each sees the result of those before it. */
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
 * The dedupe key of a job without one. It sorts after all UTF-8. Null would sort into the index gap that a duplicate
 * locks before the existing job, and the insert would wait there.
 */
const NO_DEDUPE_KEY = Buffer.of(0xff);

const optionalBytes = (text: string | undefined): Buffer | null => (text === undefined ? null : bytes(text));

/** The values from `due_at` to `turn`. A value can refer to the columns before it. */
function placement(job: NewQueueJob, offsetUs: number): string {
  const { delayMs, runAtMs = 0, key, keyConcurrentMax } = job;
  const [stage, place, turn] =
    key === undefined ? [`'ready'`, `version * ${VERSION_STEP} - priority`, 'null'] : [`'blocked'`, '0', `${IN_LINE}`];
  if (delayMs === 0 && runAtMs === 0)
    return `added_at + ${key === undefined ? offsetUs : 0}, ${stage}, ${place}, ${turn}`;
  const ifDue = (value: string, otherwise: string): string => `if(due_at > added_at, ${otherwise}, ${value})`;
  return `${dueAfter('added_at', job)}, ${ifDue(stage, `'delayed'`)},
${ifDue(place, '0')}, ${keyConcurrentMax === 1 ? turn : ifDue(turn, 'null')}`;
}

/** An upper bound for the SQL of a job apart from its strings, counted like bytes that are sent as hexadecimal. */
const ROW_BYTES = 298;
const LIMIT_BYTES = 32;

export const sizeOfJob = (table: JobTable, job: NewQueueJob): number =>
  ROW_BYTES +
  (job.waitMaxMs === undefined ? 0 : LIMIT_BYTES) +
  table.queue.length +
  bytesIn([job.data, job.options, job.key, job.dedupeKey, job.fingerprint, termsText(job.terms)]);

/**
 * Returns statements of at most `maxBytes` of values each, with their parameters. If `isWithin`, the server rejects
 * them outside a transaction.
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

/** The fields that are stored below. */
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
    // One hint for each key and priority is enough. A job that may be a duplicate may not be inserted, so its hint does
    // not count.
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

/** For each job with a dedupe key that was just added, returns its id and that of the job that has the key. */
export async function idsAfterInsertion(table: JobTable, jobs: readonly NewQueueJob[]): Promise<[string, string][]> {
  const { query, queue, tables } = table;
  const candidates = jobs.flatMap(({ id, dedupeKey }) => (dedupeKey === undefined ? [] : [[id, dedupeKey]]));
  // The twin may have started meanwhile.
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
