/** What the error of a step or a delivery means, when it is that of one call of Quorate within that work. */
import { fieldOf } from '@quorate/patterns/base';
import { nameOf } from './engine-error.ts';

/** By their names, since they may be of another package, or of another copy of this one. A test holds this to all that say an `outcome`. */
const OF_OUR_CALLS =
  /^(?:Actor|Answer|Core|Engine|GaveUp|Group|QueueClosed|QueueFull|Register|Resilience|Saga|Transport)Error$/;

/** Final for that call. The next attempt takes another lease, begins anew to try, or is made by another instance. */
const OF_THAT_CALL: readonly unknown[] = ['lease-lost', 'session-expired', 'gave-up', 'closed', 'stopped', 'aborted'];

export const isOfOurCall = (error: unknown): boolean => OF_OUR_CALLS.test(nameOf(error));

/** Whether another attempt of the work would be in vain. */
export function isFinal(error: unknown): boolean {
  return (
    fieldOf(error, 'retryable') === false && !(isOfOurCall(error) && OF_THAT_CALL.includes(fieldOf(error, 'code')))
  );
}
