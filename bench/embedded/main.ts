/** Compares the in-process store, whose reads need no network round trip, with a local Redis. */
import { table } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import { startRedis } from '../engines/servers.ts';
import { type Cart, type Contender, contenders } from './contenders.ts';

export interface EmbeddedBenchOptions {
  readonly runs: number;
  readonly keys: number;
  /** The duration of each of the four workloads, in milliseconds. */
  readonly forMs: number;
}

const CONCURRENCY = 100;

const measuresOf = (label: string, target?: number): readonly Measure[] =>
  ['one at a time', `${CONCURRENCY} at a time`].flatMap((measureRate) => [
    { label: `${label}, ${measureRate}`, unit: '/s', better: 'higher', ...(target === undefined ? {} : { target }) },
    { label: '… application CPU per operation', unit: 'µs', better: 'lower' },
  ]);

export async function benchEmbedded(options: EmbeddedBenchOptions, print: (text: string) => void): Promise<number> {
  const server = await startRedis();
  if (server === undefined) {
    print('bench: Redis is not installed; install redis-server or valkey-server');
    return 2;
  }
  print('Redis syncs to disk once per second. Quorate keeps all data in memory in each of three processes.');
  const sides = await Promise.all(contenders(server.port).map((each) => prepared(each, options.keys)));
  const { runs, forMs } = options;
  // Reads do not depend on how many replicas a write waits for, so one Quorate configuration is enough.
  const toRead = sides.filter(({ copies }) => copies === 1);
  const reads = await measureAlternating(
    runs,
    measuresOf('reads', 10),
    toRead,
    ({ read }) => measureBothConcurrencies(read, forMs),
    print,
  );
  const writes = await measureAlternating(
    runs,
    measuresOf('writes'),
    sides,
    ({ write }) => measureBothConcurrencies(write, forMs),
    print,
  );
  for (const { close } of sides) await close();
  print(`\n${table([...reads, ...writes])}`);
  await server.stop();
  return 0;
}

interface Prepared extends Omit<Contender, 'open'> {
  read(i: number): Promise<unknown>;
  write(i: number): Promise<unknown>;
  close(): Promise<unknown>;
}

/** Opens a contender and stores a cart under each key. */
async function prepared({ name, copies, open }: Contender, keys: number): Promise<Prepared> {
  const carts = await open();
  const names = Array.from({ length: keys }, (_, i) => `cart:${i}`);
  const read = (i: number): Promise<unknown> => carts.get(names[i % keys]!);
  const write = (i: number): Promise<unknown> => carts.set(names[i % keys]!, cartOf(i));
  for (let i = 0; i < keys; i += CONCURRENCY)
    await Promise.all(names.slice(i, i + CONCURRENCY).map((_, at) => write(i + at)));
  return { name, copies, read, write, close: () => carts.close() };
}

async function measureBothConcurrencies(
  work: (i: number) => Promise<unknown>,
  forMs: number,
): Promise<readonly number[]> {
  return [...(await measureRate(work, 1, forMs)), ...(await measureRate(work, CONCURRENCY, forMs))];
}

const cartOf = (id: number): Cart => ({
  name: `customer ${id}`,
  items: [
    { id, count: 1 },
    { id: id + 1, count: 2 },
  ],
});

/** Returns the operations per second and this process's CPU time per operation, in microseconds. */
async function measureRate(
  work: (i: number) => Promise<unknown>,
  concurrency: number,
  forMs: number,
): Promise<readonly number[]> {
  let done = 0;
  const until = async (end: number): Promise<void> => {
    // Read the clock once per batch, so that it does not dominate the measurement.
    while (performance.now() < end)
      for (let left = CONCURRENCY; left > 0; left -= concurrency) {
        if (concurrency === 1) await work(done++);
        else await Promise.all(Array.from({ length: concurrency }, () => work(done++)));
      }
  };
  await until(performance.now() + forMs / 4);
  done = 0;
  const [startedAt, before] = [performance.now(), process.cpuUsage()];
  await until(startedAt + forMs);
  const { user, system } = process.cpuUsage(before);
  return [(done / (performance.now() - startedAt)) * 1000, (user + system) / done];
}
