/** Turns changes of jobs into conditional writes of their records and index keys. */

import { haveSameTerms, type Job, rankKey } from '../../queue-model/job.ts';
import { taggedJson } from '../../support/format-tag.ts';
import type { Compare, Operation } from '../client.ts';
import { bundleIndexKey, bundleKey, bundleText, canBundle } from './bundles.ts';
import { copyOf } from './copies.ts';
import { type Change, change, type Directory, fitsInRequest } from './directory.ts';
import { indexOf, stageKey } from './layout.ts';
import type { Bundle, LoadedJob } from './stored-job.ts';

/** The change of one job. */
export interface Edit {
  readonly before: LoadedJob;
  /** The job after the change, or undefined to delete the job. */
  readonly after: Job | undefined;
  /** Further writes for the job, such as those of its payload, result or journal. */
  readonly also: readonly Operation[];
}

/** One atomic write to the cluster (`change`), with a description of what it stores if it succeeds. */
export interface Plan {
  readonly change: Change;
  /** The edits that `change` applies. */
  readonly edits: readonly Edit[];
  /** The job records that `change` writes. If it splits a bundle, they include the jobs that have no edit. */
  readonly jobs: readonly Job[];
  /** Set if the jobs are still stored as a bundle after the change. */
  readonly bundle?: Bundle;
}

const hint = (directory: Directory, { id, key, priority }: Job, position: string): Operation =>
  directory.put(`hint/${rankKey(priority)}${position}${id}`, key!);

/**
 * Returns the writes that change a job's record and index keys from `before` to `after`. If the job waits for a slot of
 * its key, or gives up its slot or its place in the key's line, they include a hint. The hint asks `maintain` to
 * reassign the slots of that key.
 */
export function jobWrites(
  directory: Directory,
  before: Job | undefined,
  after: Job,
  position: string,
  copy?: string,
): Operation[] {
  const writes = [directory.put(`job/${after.id}`, taggedJson(after))];
  const withTerms = !haveSameTerms(before, after);
  const old = before && indexOf(before, withTerms);
  const index = indexOf(after, withTerms);
  if (copy !== undefined) index.set(stageKey(after), copy);
  for (const key of old?.keys() ?? []) if (!index.has(key)) writes.push(directory.delete(key));
  for (const [key, value] of index) if (old?.get(key) !== value) writes.push(directory.put(key, value));
  if (after.turn !== 'slot' && (after.turn ?? before?.turn) !== undefined)
    writes.push(hint(directory, after, position));
  return writes;
}

/** Returns the writes of a bundle's record and index entry. Only the index entry gets copies of the payloads. */
export function bundleWrites(directory: Directory, bundle: Bundle): Operation[] {
  const { jobs, payloads } = bundle;
  const record = bundleText({ jobs });
  return [
    directory.put(bundleKey(jobs[0]!.id), record),
    directory.put(bundleIndexKey(jobs), payloads === undefined ? record : bundleText(bundle)),
  ];
}

function deletions(directory: Directory, { job, at }: LoadedJob): Operation[] {
  const writes = [`job/${job.id}`, ...indexOf(job).keys()].map((key) => directory.delete(key));
  return job.turn === 'slot' ? [...writes, hint(directory, job, at.position)] : writes;
}

/** Returns the compare-and-set that applies an edit to a job that is not in a bundle. */
export function changeOf(directory: Directory, { before, after, also }: Edit, onlyIf: readonly Compare[] = []): Change {
  const { job, revision, at } = before;
  const writes = after === undefined ? deletions(directory, before) : jobWrites(directory, job, after, at.position);
  return change([directory.isAt(`job/${job.id}`, revision), ...onlyIf], [...writes, ...also]);
}

/** For each job of a bundle, its edit if it has one. */
type BundleEdits = readonly (Edit | undefined)[];

/**
 * Plans a write that applies the edits without splitting the bundle. Returns undefined if the edited jobs can no longer
 * share a record.
 */
function keeping(
  directory: Directory,
  before: Bundle,
  edits: BundleEdits,
  conditions: readonly Compare[],
): Plan | undefined {
  const applied = edits.filter((edit) => edit !== undefined);
  const jobs = applied.map(({ after }) => after).filter((job) => job !== undefined);
  if (!canBundle(jobs)) return undefined;
  const writes = bundleWrites(directory, { jobs });
  const indexKey = bundleIndexKey(before.jobs);
  if (bundleIndexKey(jobs) !== indexKey) writes.push(directory.delete(indexKey));
  // Each job's `also` writes get a nested transaction of their own, because one transaction has at most 128 operations.
  for (const { also } of applied) if (also.length > 0) writes.push(change([], also));
  return { change: change(conditions, writes), edits: applied, jobs, bundle: { jobs } };
}

/** Plans the split of a bundle: applies the edits, and gives each remaining job its own record and index keys. */
function splitting(directory: Directory, before: Bundle, edits: BundleEdits, conditions: readonly Compare[]): Plan {
  const writes = [bundleKey(before.jobs[0]!.id), bundleIndexKey(before.jobs)].map((key) => directory.delete(key));
  const jobs: Job[] = [];
  for (const [index, job] of before.jobs.entries()) {
    const { after, also } = edits[index] ?? { after: job, also: [] };
    if (after === undefined) {
      writes.push(change([], [directory.delete(`job/${job.id}`), ...also]));
      continue;
    }
    const copy = after === job && before.payloads !== undefined ? copyOf(job, before.payloads[index]!) : undefined;
    writes.push(change([], [...jobWrites(directory, undefined, after, after.seq, copy), ...also]));
    jobs.push(after);
  }
  return { change: change(conditions, writes), edits: edits.filter((edit) => edit !== undefined), jobs };
}

/**
 * Turns edits into atomic writes: one for each bundle, and one for each job outside a bundle. The edits of a bundle are
 * left out if its jobs were read at different revisions, or if the edits do not fit into one request. The caller can
 * read those jobs again and retry.
 */
export function planEdits(directory: Directory, edits: readonly Edit[], onlyIf: readonly Compare[] = []): Plan[] {
  const plans: Plan[] = [];
  const byId = new Map(edits.map((edit) => [edit.before.job.id, edit]));
  const planned = new Set<string>();
  for (const edit of edits) {
    const { bundle, revision } = edit.before;
    if (bundle === undefined) {
      plans.push({ change: changeOf(directory, edit, onlyIf), edits: [edit], jobs: edit.after ? [edit.after] : [] });
      continue;
    }
    const { id } = bundle.jobs[0]!;
    if (planned.has(id)) continue;
    planned.add(id);
    const own = bundle.jobs.map((job) => byId.get(job.id));
    // Skips a bundle whose jobs were read at different revisions. Separate plans for them would write the same keys,
    // and a request must not write a key twice.
    if (own.some((each) => each !== undefined && each.before.revision !== revision)) continue;
    const conditions = [directory.isAt(bundleKey(id), revision), ...onlyIf];
    const plan = keeping(directory, bundle, own, conditions) ?? splitting(directory, bundle, own, conditions);
    // If the edits do not fit into one request, as with large results, split the bundle without applying them. The
    // caller's retry then writes the jobs one by one.
    plans.push(fitsInRequest(plan.change) ? plan : splitting(directory, bundle, [], conditions));
  }
  return plans;
}
