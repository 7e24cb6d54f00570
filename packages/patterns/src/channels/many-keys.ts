/** Calls about many keys, made of those about one: so many are under way together that they share messages and syncs, and so few that none runs out of time while it waits for the others. */
import { wellFormedKey } from '../base/index.ts';
import { frozenJson } from '../crdt/index.ts';

const AT_ONCE = 256;

type Get<V> = (key: string) => Promise<V>;
/** Awaited between two parts. Where keys are in memory, it is the only moment at which the process does anything else. */
type Between = () => Promise<unknown>;

/** In the order of the keys. */
export async function getMany<V>(keys: Iterable<string>, get: Get<V>, between?: Between): Promise<V[]> {
  const values: V[] = [];
  for (const part of partsOf(listOf(keys))) {
    if (values.length > 0) await between?.();
    values.push(...(await Promise.all(part.map((key) => get(key)))));
  }
  return values;
}

/** Each key with what it holds when its part is read; none that is `undefined` by then. */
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

/** Nothing is written unless all keys and values are good ones. Of a key that comes twice the last value counts. */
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

/** Ends with the first part in which one fails, when all of that part have ended. */
async function writeMany(
  keys: readonly string[],
  write: (key: string) => Promise<unknown>,
  between?: Between,
): Promise<void> {
  let mayBeBegun = false;
  for (const [number, part] of partsOf(keys).entries()) {
    if (number > 0) await between?.();
    // Not `allSettled`: where Bluebird stands for `Promise`, its results have no `status`.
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
    // What the error says of its own key is not true of the whole call.
    if (mayBeBegun && failed.reason?.outcome === 'not-applied') failed.reason.outcome = 'unknown';
    throw failed.reason;
  }
}

function listOf(keys: Iterable<string>): string[] {
  if (typeof keys === 'string')
    throw new TypeError(`keys must be a list, such as [${JSON.stringify(keys)}], not one text`);
  return Array.from(keys, (key) => wellFormedKey(key, 'a key'));
}

function partsOf<T>(items: readonly T[]): T[][] {
  return Array.from({ length: Math.ceil(items.length / AT_ONCE) }, (_, at) =>
    items.slice(at * AT_ONCE, (at + 1) * AT_ONCE),
  );
}
