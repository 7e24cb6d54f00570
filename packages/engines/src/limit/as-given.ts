const isPlain = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** Of a request that is sent later. `fetch` reads its arguments at once, so callers change them and use them again. */
export function asGiven<T>(value: T): T {
  if (value instanceof URL) return new URL(value) as T;
  if (!isPlain(value)) return value;
  const parts = ['headers', 'query', 'body'].filter((name) => name in value).map((name) => [name, copyOf(value[name])]);
  return { ...value, ...Object.fromEntries(parts) };
}

function copyOf(part: unknown): unknown {
  if (isPlain(part)) return { ...part };
  if (Array.isArray(part)) return part.map(copyOf);
  const kind = Object.prototype.toString.call(part).slice('[object '.length, -1);
  // Those of other packages too.
  const isList = kind === 'Headers' || kind === 'URLSearchParams';
  return isList ? new ((part as object).constructor as new (from: unknown) => unknown)(part) : part;
}
