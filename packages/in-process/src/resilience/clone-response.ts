/**
 * Keeps the latest clone of each response alive. Some releases of Node.js 22 and 24 cancel the body of a response when
 * its last clone is garbage-collected (undici issue 4414).
 */
const lastClones = new WeakMap<object, unknown>();

/**
 * Clones `value` if it is a `Response`. A body can be read only once, so callers that share a result each need a
 * clone.
 */
export function cloneIfResponse<T>(value: T): T {
  if (!isResponse(value)) return value;
  const clone = value.clone();
  lastClones.set(value, clone);
  return clone as T;
}

export function isResponse(value: unknown): value is { readonly ok?: boolean; clone(): unknown } {
  return (
    typeof value === 'object' &&
    value !== null &&
    'bodyUsed' in value &&
    typeof (value as { readonly clone?: unknown }).clone === 'function'
  );
}
