/** One at a time would take long where the engine is far, and all at once would keep renewals waiting. */
const AT_A_TIME = 32;

/** What `read` gives for each, in their order, without what is gone. */
export async function readEach<K, T>(
  keys: readonly K[],
  read: (key: K) => Promise<T | undefined>,
  atATime: number = AT_A_TIME,
): Promise<T[]> {
  const found: (T | undefined)[] = [];
  for (let at = 0; at < keys.length; at += atATime)
    found.push(...(await Promise.all(keys.slice(at, at + atATime).map(read))));
  return found.filter((each) => each !== undefined);
}
