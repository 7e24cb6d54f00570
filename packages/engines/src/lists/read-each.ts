/** One at a time would take long where the engine is far, and all at once would keep renewals waiting. */
const AT_A_TIME = 32;

/** What `read` gives for each, in their order, without what is gone. */
export async function readEach<K, T>(keys: readonly K[], read: (key: K) => Promise<T | undefined>): Promise<T[]> {
  const found: (T | undefined)[] = [];
  for (let at = 0; at < keys.length; at += AT_A_TIME)
    found.push(...(await Promise.all(keys.slice(at, at + AT_A_TIME).map(read))));
  return found.filter((each) => each !== undefined);
}
