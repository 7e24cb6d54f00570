/** Of a request that is sent later. `fetch` reads its arguments at once, so callers change them and use them again. */

const isPlain = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));

/** Those of other packages too. */
const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

export function asGiven<T>(value: T): T {
  if (value instanceof URL) return new URL(value) as T;
  if (!isPlain(value)) return value;
  const parts = ['headers', 'query', 'body'].filter((name) => name in value).map((name) => [name, copyOf(value[name])]);
  return { ...value, ...Object.fromEntries(parts) };
}

/** Gives the headers that a `Request` has now, should it have others by then. A copy of it would not follow its signal for good. */
export function headersNow(request: unknown): () => unknown {
  if (kindOf(request) !== 'Request') return () => undefined;
  const { headers } = request as { readonly headers: Iterable<unknown> };
  const before = [...headers];
  return () => (JSON.stringify([...headers]) === JSON.stringify(before) ? undefined : before);
}

/** Nobody else listens yet to a body that is a stream of Node.js, and its error would end the process. Gives what throws that error. */
export function watchBody(request: unknown): () => void {
  type Failing = { on?(event: 'error', listener: (error: unknown) => void): unknown };
  const failures: unknown[] = [];
  (request as { readonly body?: Failing | null } | undefined)?.body?.on?.('error', (error) => failures.push(error));
  return () => {
    if (failures.length > 0) throw failures[0];
  };
}

function copyOf(part: unknown): unknown {
  if (Array.isArray(part)) return part.map(copyOf);
  if (isPlain(part)) {
    const lists = Object.entries(part).flatMap(([name, each]) => (Array.isArray(each) ? [[name, [...each]]] : []));
    return { ...part, ...Object.fromEntries(lists) };
  }
  const isList = ['Headers', 'URLSearchParams', 'Map'].includes(kindOf(part));
  return isList ? new ((part as object).constructor as new (from: unknown) => unknown)(part) : part;
}
