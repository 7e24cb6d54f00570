/** Statistics store no example of an error. This reads one from the work that is still kept. */
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { errorGroupOf } from './error-groups.ts';
import type { StatsError } from './types.ts';

/** How many of the latest failures are searched for a group whose latest occurrence is no longer kept. */
export const EXAMPLES_SEARCHED = 10;

/** An error of a job, run or event that is kept. */
export interface KeptError {
  readonly error: ErrorDetails;
  readonly id: string;
  readonly part?: string | undefined;
}

/** A group without an example, and the stored id of the job or run in which it last occurred. */
export interface WantedExample extends StatsError {
  readonly jobId: string | undefined;
}

/**
 * Yields kept errors, the cheapest to read first. `wanted()` returns the groups that still lack an example, the most
 * frequent first. The iteration is ended once there are none.
 */
export type ExampleSource = (wanted: () => readonly WantedExample[]) => AsyncIterable<KeptError>;

export const jobIdsOf = (wanted: readonly WantedExample[]): string[] => [
  ...new Set(wanted.flatMap(({ jobId }) => jobId ?? [])),
];

/** Returns an example for each of the groups that has one, by the group's id. */
export async function findExamples(
  groups: readonly WantedExample[],
  source: ExampleSource,
): Promise<Map<string, StatsError['example']>> {
  const wanted = new Map(groups.map((group) => [group.id, group]));
  const examples = new Map<string, StatsError['example']>();
  if (wanted.size === 0) return examples;
  for await (const { error, id, part } of source(() => [...wanted.values()])) {
    const group = errorGroupOf(error).id;
    if (wanted.delete(group)) examples.set(group, { message: messageOf(error), id, ...(part && { part }) });
    if (wanted.size === 0) break;
  }
  return examples;
}

/** The message, followed by those of its causes. */
function messageOf({ message, cause, errors }: ErrorDetails): string {
  const inner = cause ?? errors?.[0];
  const why = inner === undefined ? '' : messageOf(inner);
  return message.includes(why) ? message : `${message}: ${why}`;
}
