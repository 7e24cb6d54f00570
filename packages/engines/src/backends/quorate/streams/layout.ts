/**
 * Event streams in a Quorate cluster, under `<prefix>/stream/<layout>/<name>/`. Names and keys are percent-encoded.
 *
 * - `new/<append>/<n>`: a {@link Pending}. The order of their revisions becomes the order of the positions.
 * - `tail`: the counters. Numbering is one request, on the condition that they are unchanged.
 * - `log/<position>` and `part/<partition>/<offset>`: a line with an {@link Entry} for each event of the run that ends
 *   there. See `runs.ts`. The runs of earlier releases have one event.
 * - `key/<key>/<position>`: empty.
 * - `body/<append>/<n>`: the body of a large event. Earlier releases stored every body, at `body/<partition>/<offset>`.
 * - `append/<id>`, `id/<id>`: exist for as long as the first event of that append, and the unique event. The value
 *   of the latter is the event's fingerprint, or empty.
 * - `version/<key>`: its version. `kind`: `versioned` or `plain`, as the first append has decided.
 * - `guard`: written by each append that depends on ids or versions.
 * - `record/<set>/<slot>`: `<version> <value>`.
 * - `wake`: written when consumers should look again.
 *
 * Reminders are at `<prefix>/stream/due/<time>/<name>`, and the list of streams at `<prefix>/stream/names/<name>`.
 */
import type { StoredStreamEvent } from '../../../ports/stream-store.ts';
import { hex } from '../../queue-model/job.ts';
import type { Tail } from '../../support/stream-log.ts';
import { type Operation, text } from '../client.ts';
import { type Change, change, type Directory, type Entry as Found, inRequests } from '../queues/directory.ts';

/** The version of the arrangement of keys. `../formats.ts` has that of their values. */
export const LAYOUT = 1;
/** Nested lists share a limit of 128 operations, of which the enclosing ones take up to 64. */
const OPERATIONS_PER_CHANGE = 60;
/** More keys than this are read with a transaction, which takes one request but is written to the cluster's log. */
const SINGLE_READS_MAX = 4;

export interface StoredTail extends Tail {
  /** Missing until the events of an earlier release have been indexed by key. */
  readonly hasKeys?: true | undefined;
}

/** An event without a position. */
export interface Unnumbered extends Pick<StoredStreamEvent, 'id' | 'key' | 'headers'> {
  readonly size: number;
  /** A small body is stored with its event. */
  readonly body?: string | undefined;
  readonly bodyAt?: string | undefined;
  readonly version?: number | undefined;
  readonly isUnique?: true | undefined;
  readonly appendId?: string | undefined;
}

export interface Pending {
  readonly timeMs: number;
  readonly partitions: number;
  readonly events: readonly (Unnumbered & { readonly hash: number })[];
}

export type Entry = Unnumbered & Pick<StoredStreamEvent, 'position' | 'partition' | 'offset' | 'timeMs'>;

export const numberKey = (number: number): string => hex(number, 14);
export const setPrefix = (set: string): string => `record/${encodeURIComponent(set)}/`;
export const keyPrefix = (key: string): string => `key/${encodeURIComponent(key)}/`;
export const versionKey = (key: string): string => `version/${encodeURIComponent(key)}`;
export const lanePrefix = (partition: number | undefined): string =>
  partition === undefined ? 'log/' : `part/${partition}/`;
export const bodyKey = ({ bodyAt, partition, offset }: Entry): string =>
  `body/${bodyAt ?? `${partition}/${numberKey(offset)}`}`;

export function inChanges(operations: readonly Operation[]): Change[] {
  const count = Math.ceil(operations.length / OPERATIONS_PER_CHANGE);
  return Array.from({ length: count }, (_, at) =>
    change([], operations.slice(at * OPERATIONS_PER_CHANGE, (at + 1) * OPERATIONS_PER_CHANGE)),
  );
}

/** Returns the value and revision of each key that exists. */
export async function getMany(
  directory: Directory,
  keys: readonly string[],
): Promise<(Omit<Found, 'key'> | undefined)[]> {
  if (keys.length <= SINGLE_READS_MAX) return Promise.all(keys.map((key) => directory.get(key)));
  const found: (Omit<Found, 'key'> | undefined)[] = [];
  for (const request of inRequests(inChanges(keys.map((key) => directory.read(key)))))
    for (const { responses = [] } of (await directory.commit([], request))!.replies)
      for (const { kvs: [stored] = [] } of responses)
        found.push(stored && { value: text(stored.value), revision: stored.modRevision });
  return found;
}
