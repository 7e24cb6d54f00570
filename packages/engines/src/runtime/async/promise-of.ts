/** Calls `fn` synchronously, and turns an exception into a rejection. Unlike `Promise.try`, it adds no promise. */
export function promiseOf<T>(fn: () => T): Promise<Awaited<T>> {
  try {
    return Promise.resolve(fn());
  } catch (error) {
    return Promise.reject(error);
  }
}

/** Saves a promise where a callback must run in a microtask. */
export const RESOLVED: Promise<void> = /* @__PURE__ */ Promise.resolve();
