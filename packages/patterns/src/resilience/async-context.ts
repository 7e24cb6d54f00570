/**
 * Resumes a waiting call in its caller's async context (`AsyncLocalStorage`). A waiting call is woken by other code,
 * such as the request that released a permit, and would otherwise inherit that context. A promise callback runs in the
 * context in which `then` was called, so creating a promise before waiting preserves the context without any platform
 * API.
 */
export type Resume<T> = (value: T) => void;

/**
 * Captures the current async context. The first call of the returned function runs `continuation` in that context, in a
 * microtask. The value must not be a thenable.
 */
export function captureResume<T>(continuation: (value: T) => void): Resume<T> {
  let resume!: Resume<T>;
  // An exception from `continuation` is unhandled, as it would be in a timer callback.
  void new Promise<T>((resolve) => {
    resume = resolve;
  }).then(continuation);
  return resume;
}
