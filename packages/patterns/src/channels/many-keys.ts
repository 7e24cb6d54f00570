/**
 * Number of concurrent single-key calls in a bulk operation. It is large enough to share messages and disk syncs, and
 * small enough that calls do not time out in a queue.
 */
import { wellFormedKey } from '../base/index.ts';
import { frozenJson } from '../crdt/index.ts';

const AT_ONCE = 256;

type Get<V> = (key: string) => Promise<V>;
/** Awaited between batches. For an in-memory store, this is the only point at which other work can run. */
type Between = () => Promise<unknown>;

/** Reads many keys in batches, and returns the values in the order of `keys`. */
export async function getMany<V>(keys: Iterable<string>, get: Get<V>, between?: Between): Promise<V[]> {
  const values: V[] = [];
  for (const part of partsOf(listOf(keys))) {
    if (values.length > 0) await between?.();
    values.push(...(await Promise.all(part.map((key) => get(key)))));
  }
  return values;
}

/** Yields each key with its value at the time its batch is read. Skips keys whose value is `undefined`. */
export async function* scan<V>(
  keys: () => Promise<readonly string[]>,
  get: Get<V | undefined>,
  between?: Between,
): AsyncGenerator<[string, V]> {
  for (const [number, part] of partsOf(await keys()).entries()) {
    if (number > 0) await between?.();
    const values = await getMany(part, get);
    for (const [at, value] of values.entries()) if (value !== undefined) yield [part[at]!, value];
  }
}

/**
 * Writes many entries in batches. All keys and values are validated before the first write. For a duplicate key, the
 * last value wins.
 */
export async function setMany<V>(
  entries: Iterable<readonly [string, V]>,
  set: (key: string, value: V) => Promise<unknown>,
  between?: Between,
): Promise<void> {
  const values = new Map<string, V>();
  for (const entry of entries) {
    if (!Array.isArray(entry)) throw new TypeError(`each entry must be [key, value], not ${JSON.stringify(entry)}`);
    const [key, value] = entry;
    values.set(wellFormedKey(key, 'a key'), frozenJson(value, `the value of "${key}"`) as V);
  }
  await writeMany([...values.keys()], (key) => set(key, values.get(key)!), between);
}

export async function deleteMany(
  keys: Iterable<string>,
  remove: (key: string) => Promise<unknown>,
  between?: Between,
): Promise<void> {
  await writeMany(listOf(keys), remove, between);
}

/** Writes in batches. If a write fails, waits for the rest of its batch and then throws. */
async function writeMany(
  keys: readonly string[],
  write: (key: string) => Promise<unknown>,
  between?: Between,
): Promise<void> {
  let mayBeBegun = false;
  for (const [number, part] of partsOf(keys).entries()) {
    if (number > 0) await between?.();
    // Avoid `allSettled`: if Bluebird replaces the global `Promise`, its results have no `status`.
    const failures = await Promise.all(
      part.map((key) =>
        Promise.resolve(write(key)).then(
          () => undefined,
          (reason) => ({ reason }),
        ),
      ),
    );
    mayBeBegun ||= failures.some((each) => each === undefined || each.reason?.outcome === 'unknown');
    const failed = failures.find((each) => each !== undefined);
    if (failed === undefined) continue;
    // Other keys may have been written, so the call as a whole cannot report `not-applied`.
    if (mayBeBegun && failed.reason?.outcome === 'not-applied') failed.reason.outcome = 'unknown';
    throw failed.reason;
  }
}

function listOf(keys: Iterable<string>): string[] {
  if (typeof keys === 'string')
    throw new TypeError(`keys must be a list, such as [${JSON.stringify(keys)}], not a single string`);
  return Array.from(keys, (key) => wellFormedKey(key, 'a key'));
}

function partsOf<T>(items: readonly T[]): T[][] {
  return Array.from({ length: Math.ceil(items.length / AT_ONCE) }, (_, at) =>
    items.slice(at * AT_ONCE, (at + 1) * AT_ONCE),
  );
}
