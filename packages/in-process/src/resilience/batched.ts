import { SingularUpdateQueue } from '@quorate/patterns/channels';
import { checkFunction, checkOptions, count, type Rules } from '../platform/options.ts';
import { cloneIfResponse } from './clone-response.ts';

/** Options of {@link batched}. */
export interface BatchedOptions {
  /** Maximum number of items in one batch. Default 1,000. */
  readonly itemsMax?: number | undefined;
  /** Maximum number of queued items. Further items reject with a `QueueFullError`. Default 10,000. */
  readonly waitersMax?: number | undefined;
}

/**
 * The result of a batch: an array with one entry per item, in order, or a single value for all items. An `Error` in the
 * array fails only its item.
 */
export type BatchResult<R> = readonly (R | Error)[] | R;

const RULES: Rules<BatchedOptions> = { itemsMax: count, waitersMax: count };

/**
 * Combines individual calls into batches. Items that arrive while a batch is in flight form the next batch, so there is
 * no delay under light load, and batches grow with the load. If `work` rejects, every item of its batch rejects.
 *
 * @example
 * const loadUser = batched((ids: number[]) => findUsersInOrder(ids));
 * const [ann, bob] = await Promise.all([loadUser(1), loadUser(2)]);
 */
export function batched<I, R = void>(
  work: (items: I[]) => PromiseLike<BatchResult<R>> | BatchResult<R>,
  options: BatchedOptions = {},
): (item: I) => Promise<R> {
  checkFunction('batched', 'work', work);
  checkOptions('batched', options, RULES);
  const { itemsMax = 1_000, waitersMax = 10_000 } = options;
  const queue = new SingularUpdateQueue<I, R | Error>(
    async (items) => resultsFor(items.length, await work([...items])),
    {
      batchMax: itemsMax,
      queuedMax: waitersMax,
    },
  );
  return async (item) => {
    const answer = await queue.submit(item);
    if (answer instanceof Error) throw answer;
    return answer;
  };
}

function resultsFor<R>(count: number, answer: BatchResult<R>): readonly (R | Error)[] {
  if (!Array.isArray(answer)) return Array.from({ length: count }, () => cloneIfResponse(answer as R));
  if (answer.length !== count)
    throw new TypeError(
      `batched: work must return one result for each of the ${count} items, in order, but returned ${answer.length}`,
    );
  return answer;
}
