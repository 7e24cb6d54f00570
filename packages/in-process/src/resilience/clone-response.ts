/**
 * Clones `value` if it is a `Response`. A body can be read only once, so callers that share a result each need a
 * clone.
 */
export function cloneIfResponse<T>(value: T): T {
  return isResponse(value) ? (value.clone() as T) : value;
}

export function isResponse(value: unknown): value is { readonly ok?: boolean; clone(): unknown } {
  return (
    typeof value === 'object' &&
    value !== null &&
    'bodyUsed' in value &&
    typeof (value as { readonly clone?: unknown }).clone === 'function'
  );
}
