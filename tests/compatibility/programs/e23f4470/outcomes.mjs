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

/** A step that polls a limit is `waiting` or `running`, depending on whether a worker had its run at that moment. */
export const withoutPolling = (run) => ({
  ...run,
  steps: run.steps.map(({ state, ...step }) => (step.name === 'call' && state !== 'done' ? step : { state, ...step })),
});
