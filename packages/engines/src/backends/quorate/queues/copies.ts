/**
 * The `ready` index entry of a small new job holds a copy of the job's payload and options. A worker can then claim the
 * job after one scan, without looking up its record and its payload.
 *
 * The entry is written together with the record, so the copy is current as long as the record has the entry's revision.
 * The claim's compare-and-set checks exactly that. No other write has to maintain the copy.
 */

import type { NewQueueJob } from '../../../ports/queue-store.ts';
import type { Job } from '../../queue-model/job.ts';
import { created } from '../../queue-model/transitions.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';
import type { IndexEntry } from './bundles.ts';
import { idIn, placeIn } from './layout.ts';
import type { StoredJob } from './stored-job.ts';

/** A job is copied into its index entry only if its payload and options together have at most this many characters. */
const COPIED_LENGTH_MAX = 256;

type Copy = readonly [
  added: number,
  priority: number,
  data: string,
  options?: string | null,
  named?: true | null,
  version?: number | null,
  terms?: string | null,
  fingerprint?: string,
];

export interface CopiedJob extends StoredJob {
  readonly data: string | undefined;
}

export const isSmall = ({ size, options }: Job): boolean => size + (options?.length ?? 0) <= COPIED_LENGTH_MAX;

/**
 * Encodes a copy of a new job, including its payload `data`, as the value of its index entry. Returns undefined unless
 * the job is small, is ready without a delay, and has no dedupe key.
 */
export function copyOf(job: Job, data: string): string | undefined {
  const { added, priority, options, named, version, terms, fingerprint } = job;
  const isPlain = job.stage === 'ready' && job.due === added && job.limit === 1 && job.dedupe === undefined;
  if (!isPlain || !isSmall(job)) return undefined;
  const copy = [added, priority, data, options, named, version, terms, fingerprint];
  while (copy.at(-1) === undefined) copy.pop();
  return taggedJson(copy);
}

/**
 * Decodes the copy of a job from its `ready` index entry. The job may have changed since the copy was written. If the
 * entry has no copy, this returns `bundled`, which is undefined unless the job is in a bundle.
 */
export function copiedIn({ key, value, revision, bundled }: IndexEntry): CopiedJob | undefined {
  if (value === '') return bundled;
  const [added, priority, data, options, named, version, terms, fingerprint] = parseTagged(value) as Copy;
  const job = created(
    {
      id: idIn(key),
      data,
      options: options ?? undefined,
      isNamed: named === true,
      version: version ?? undefined,
      terms: terms?.split(' '),
      priority,
      delayMs: 0,
      runAtMs: undefined,
      key: undefined,
      keyConcurrentMax: 1,
      dedupeKey: undefined,
      replaces: false,
      waitMaxMs: undefined,
      replacesCancelled: undefined,
      fingerprint,
    } satisfies Record<keyof NewQueueJob, unknown>,
    { now: added, position: placeIn(key) },
  );
  return { job, revision, data };
}
