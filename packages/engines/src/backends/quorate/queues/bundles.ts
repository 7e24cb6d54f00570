/**
 * A bundle stores consecutive jobs of one `add` in one record, for as long as they are in the same state. Claiming or
 * completing all of them then takes the writes of one job. See docs/internals/queues.md#bundles.
 *
 * Bundles are only a way to store jobs. Reads return their jobs as if each had its own record and index key, and
 * `job-writes.ts` splits a bundle into separate records and index keys as soon as its jobs differ.
 */

import { hex, type Job, rankKey, TIME_DIGITS } from '../../queue-model/job.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';
import type { Directory, Entry, Page, ScanOptions } from './directory.ts';
import { BACKLOG, hasOneIndexKey, ID_LENGTH, POSITION_LENGTH, stageKey, stagePrefix } from './layout.ts';
import type { Bundle, StoredJob } from './stored-job.ts';

/**
 * Every bundle has this many jobs, so the number of bundled jobs follows from a count of keys. The number is part of
 * the stored format.
 */
export const BUNDLE_JOBS = 25;

const INDEX_DIGITS = 2;
/**
 * The longest record that a bundle may have. Splitting a bundle writes a copy of the record for each job, and all
 * copies must fit into one request.
 */
const RECORD_MAX_LENGTH = 4096;
/** The index keys of bundles are under this prefix. */
const BUNDLED = 'bundled/';

const READY = stagePrefix('ready');
/** The parts of the index that can have bundles. */
const PREFIXES: ReadonlySet<string> = new Set([READY, stagePrefix('running'), stagePrefix('completed'), BACKLOG]);

/** The fields in which the jobs of a bundle may differ. */
const OWN_FIELDS: ReadonlySet<string> = new Set<keyof Job>(['id', 'seq', 'place', 'size', 'resultSize']);

/**
 * Optional fields of a job, set to undefined. `bundleIn` adds them to the jobs that it parses, for speed: later
 * transitions copy a job with a spread, which is several times slower if it adds a property than if it replaces one.
 */
const UNSET = {
  resultSize: undefined,
  options: undefined,
  turn: undefined,
  dedupe: undefined,
  claim: undefined,
  started: undefined,
  progress: undefined,
  error: undefined,
  version: undefined,
  ending: undefined,
} satisfies Partial<Job>;

/** The value of `bundle/<id>`, and of its index entry. */
interface StoredBundle {
  readonly first: Job;
  readonly ids: readonly string[];
  readonly sizes: readonly number[];
  readonly resultSizes?: readonly (number | undefined)[] | undefined;
  readonly payloads?: readonly string[] | undefined;
}

export interface IndexEntry extends Entry {
  /**
   * Set if the job is in a bundle. `data` is the job's payload, if the bundle's index entry has copies of the payloads.
   */
  readonly bundled?: StoredJob & { readonly data: string | undefined };
}

export interface IndexPage extends Page {
  readonly entries: readonly IndexEntry[];
}

/** Returns the key of a bundle's record. `id` is the bundle's id, which is the id of its first job. */
export const bundleKey = (id: string): string => `bundle/${id}`;
export const bundleIndexKey = (jobs: readonly Job[]): string => BUNDLED + stageKey(jobs[0]!);

/** Whether the value of `job/<id>` is the id of the job's bundle instead of a record. */
export const isBundleId = (value: string): boolean => value.length === ID_LENGTH;

/**
 * Assigns the sort positions of a bundle's jobs. Each consists of the first job's position, the first job's id, and the
 * job's index in the bundle. Because they share this prefix, no job of a concurrent `add` can sort between them.
 */
export function positioned(jobs: readonly Job[]): Job[] {
  const base = jobs[0]!.seq + jobs[0]!.id;
  return jobs.map((job, index) => {
    const seq = base + hex(index, INDEX_DIGITS);
    return { ...job, seq, place: seq };
  });
}

function isAlike(job: Job, other: Job): boolean {
  for (const field in job)
    if (job[field as keyof Job] !== other[field as keyof Job] && !OWN_FIELDS.has(field)) return false;
  return job.stage !== 'ready' || job.place === job.seq;
}

/** Whether these jobs can share one record and one index key. */
export function canBundle(jobs: readonly Job[]): boolean {
  if (jobs.length !== BUNDLE_JOBS) return false;
  const first = jobs[0]!;
  return (
    PREFIXES.has(stagePrefix(first.stage)) &&
    hasOneIndexKey(first) &&
    (first.terms ?? first.version ?? first.named) === undefined &&
    // `isAlike` checks only the fields of its first argument. Comparing each job with the next, and the last with the
    // first, also finds a field that only one job has.
    jobs.every((job, index) => isAlike(job, jobs[(index + 1) % BUNDLE_JOBS]!)) &&
    JSON.stringify(first).length <= RECORD_MAX_LENGTH
  );
}

export function bundleText({ jobs, payloads }: Bundle): string {
  const first = jobs[0]!;
  const stored: StoredBundle = {
    first,
    ids: jobs.map(({ id }) => id),
    sizes: jobs.map(({ size }) => size),
    resultSizes: first.stage === 'completed' ? jobs.map(({ resultSize }) => resultSize) : undefined,
    payloads,
  };
  return taggedJson(stored);
}

export function bundleIn(value: string): Bundle {
  const { first, ids, sizes, resultSizes, payloads } = parseTagged(value) as StoredBundle;
  const shared = { ...UNSET, ...first };
  const base = first.seq.slice(0, -INDEX_DIGITS);
  const jobs = ids.map((id, index) => {
    const seq = base + hex(index, INDEX_DIGITS);
    return { ...shared, id, seq, place: seq, size: sizes[index]!, resultSize: resultSizes?.[index] };
  });
  return { jobs, payloads };
}

function entriesIn({ value, revision }: Entry): IndexEntry[] {
  const bundle = bundleIn(value);
  const { seq, id } = bundle.jobs[0]!;
  const order = stageKey(bundle.jobs[0]!).slice(0, -seq.length - id.length);
  return bundle.jobs.map((job, index) => ({
    key: order + job.seq + job.id,
    value: job.claim ?? '',
    revision,
    bundled: { job, revision, bundle, data: bundle.payloads?.[index] },
  }));
}

/**
 * Like `Directory.scan` for the index of a stage, with an entry for each job of a bundle. If `from` or `to` lies within
 * a bundle, `count` includes all jobs of that bundle.
 */
export async function scanIndex(directory: Directory, prefix: string, options: ScanOptions): Promise<IndexPage> {
  if (!PREFIXES.has(prefix)) return directory.scan(prefix, options);
  const { limit, from = '', to, isReversed } = options;
  const sharedLength = (prefix === READY ? rankKey(0).length : TIME_DIGITS) + POSITION_LENGTH + ID_LENGTH;
  const startsWithin = (isReversed ? (to ?? '') : from).length > sharedLength;
  const ofBundles = {
    ...options,
    from: from.slice(0, sharedLength),
    limit: limit === 0 ? 0 : Math.ceil(limit / BUNDLE_JOBS) + (startsWithin ? 1 : 0),
  };
  let [single, bundles] = await Promise.all([
    directory.scan(prefix, options),
    directory.scan(BUNDLED + prefix, ofBundles),
  ]);
  const { revision } = single;
  // If the two scans above saw different revisions, the bundles are read again at the revision of `single`. Otherwise
  // the jobs of a bundle that was split between the scans would appear twice or not at all.
  if (options.revision === undefined && bundles.revision !== revision)
    bundles = await directory.scan(BUNDLED + prefix, { ...ofBundles, revision });
  if (bundles.count === 0) return single;
  const start = prefix + from;
  const end = prefix + (to ?? '~');
  const entries = [...single.entries];
  for (const bundle of bundles.entries)
    for (const entry of entriesIn(bundle)) if (entry.key >= start && entry.key < end) entries.push(entry);
  entries.sort((a, b) => (a.key < b.key ? -1 : 1));
  if (isReversed) entries.reverse();
  return { revision, entries: entries.slice(0, limit), count: single.count + bundles.count * BUNDLE_JOBS };
}

/** Drops the last entries if they cover only a part of a bundle, because claiming that part would split the bundle. */
export function withoutPartialBundle(entries: readonly IndexEntry[]): readonly IndexEntry[] {
  const last = entries.at(-1)?.bundled;
  if (last === undefined || last.job === last.bundle!.jobs.at(-1)) return entries;
  return entries.filter(({ bundled }) => bundled?.bundle !== last.bundle);
}
