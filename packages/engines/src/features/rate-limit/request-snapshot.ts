/**
 * Copies the parts of a request that is sent later. `fetch` reads its arguments synchronously, so callers are used to
 * modifying and reusing them.
 */

const isPlain = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));

/** Unlike `instanceof`, this also recognises the classes of undici and other packages. */
const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

export function snapshotOf<T>(value: T): T {
  if (value instanceof URL) return new URL(value) as T;
  if (!isPlain(value)) return value;
  const parts = ['headers', 'query', 'body'].filter((name) => name in value).map((name) => [name, copyOf(value[name])]);
  return { ...value, ...Object.fromEntries(parts) };
}

/**
 * Returns a function that gives the current headers of a `Request` if they have changed in the meantime. A clone of
 * the `Request` would not reliably follow its signal.
 */
export function snapshotHeaders(request: unknown): () => unknown {
  if (tagOf(request) !== 'Request') return () => undefined;
  const { headers } = request as { readonly headers: Iterable<unknown> };
  const before = [...headers];
  return () => (JSON.stringify([...headers]) === JSON.stringify(before) ? undefined : before);
}

/**
 * Listens for errors of a body that is a Node.js stream, which would otherwise end the process during the wait.
 * Returns a function that throws the first one.
 */
export function watchBody(request: unknown): () => void {
  type Emitter = { on?(event: 'error', listener: (error: unknown) => void): unknown };
  const errors: unknown[] = [];
  (request as { readonly body?: Emitter | null } | undefined)?.body?.on?.('error', (error) => errors.push(error));
  return () => {
    if (errors.length > 0) throw errors[0];
  };
}

function copyOf(part: unknown): unknown {
  if (Array.isArray(part)) return part.map(copyOf);
  if (isPlain(part)) {
    const lists = Object.entries(part).flatMap(([name, each]) => (Array.isArray(each) ? [[name, [...each]]] : []));
    return { ...part, ...Object.fromEntries(lists) };
  }
  const isCollection = ['Headers', 'URLSearchParams', 'Map'].includes(tagOf(part));
  return isCollection ? new ((part as object).constructor as new (from: unknown) => unknown)(part) : part;
}
