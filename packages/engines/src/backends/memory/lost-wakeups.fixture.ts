/** Stands in for the `wakeups` of a store whose notifications never arrive. */
export const lostWakeups = (): AsyncIterable<void> => ({
  [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }),
});
