/** `stackTraceLimit` is specific to V8. Other engines ignore it. */
const stacks = Error as { stackTraceLimit?: number };

/**
 * Creates an error without a stack trace. Use it for expected rejections, which may occur thousands of times per
 * second: capturing the stack costs more than the rest of the rejection, and shows only library internals. `create`
 * must not run unrelated code.
 */
export function withoutStack<E extends Error>(create: () => E): E {
  const limit = stacks.stackTraceLimit;
  // `Error` may be frozen.
  if (limit === undefined || !Reflect.set(stacks, 'stackTraceLimit', 0)) return create();
  try {
    return create();
  } finally {
    stacks.stackTraceLimit = limit;
  }
}
