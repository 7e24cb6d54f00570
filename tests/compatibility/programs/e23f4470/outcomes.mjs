/** Waits for the outcomes of calls and jobs, and orders them for comparison. */
import { until } from '../support/checks.mjs';

export const reasonOf = (promise) => promise.catch((error) => error.reason ?? error);
export const numbers = (count) => [...Array(count).keys()];
export const ascending = (list) => list.toSorted((a, b) => a - b);
export const drained = (queue) =>
  until('the jobs to run', async () => {
    const { waiting, running } = await queue.counts();
    return waiting + running === 0;
  });
