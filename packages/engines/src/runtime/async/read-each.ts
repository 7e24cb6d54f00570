/** Sequential reads are slow on a distant server, and unbounded ones would delay lease renewals. */
const AT_A_TIME = 32;

/** Reads the keys in batches. Returns the results in order, without the undefined ones. */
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
