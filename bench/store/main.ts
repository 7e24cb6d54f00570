/** Compares Quorate's Redis gateway with a replicated Redis of equal durability, and with a standalone Redis. */
import type { Figure } from '../core/report.ts';
import { table } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import { drive, KEY, type Load } from './load.ts';
import { redisProgram, type Servers, startQuorate, startRedis } from './servers.ts';

export interface StoreBenchOptions {
  readonly runs: number;
  readonly keys: number;
  readonly forMs: number;
  /** The number of nodes to add in the final scale-out measurement. */
  readonly more: number;
  /** A selection of `writes`, `reads`, `restart` and `growth`. Empty selects all. */
  readonly only: readonly string[];
}

interface Side {
  readonly name: string;
  readonly servers: Servers;
  /** The extra command that clients send to ensure that a write is on two disks. */
  readonly wait?: Load['wait'];
}

const SET = ['SET', KEY, 'x'.repeat(100)];
const GET = ['GET', KEY];
const WAIT = ['WAIT', '1', '0'];
const DURABILITY_NOTE = `Acknowledged writes are on two disks: Redis uses appendfsync always and WAIT 1, and Quorate needs no extra command.
Standalone Redis syncs once per second. All sides use the same clients, connected to the first node.`;
/** Minimum number of writes before timing starts, to warm up the JIT compiler. */
const WARM_UP_WRITES = 50_000;

export async function benchStore(options: StoreBenchOptions, print: (text: string) => void): Promise<number> {
  if (redisProgram() === undefined) {
    print('bench: Redis is not installed; install redis-server or valkey-server');
    return 2;
  }
  print(DURABILITY_NOTE);
  const redis: Side = {
    name: 'Redis, two replicas',
    servers: await startRedis(3, 'always'),
    wait: { words: WAIT, after: 'all' },
  };
  const quorate: Side = { name: 'Quorate, three nodes', servers: await startQuorate(3) };
  const alone: Side = { name: 'Redis, standalone', servers: await startRedis(1, 'everysec') };
  const sides = [redis, quorate, alone];
  const each: Side = { ...redis, name: '… WAIT after each write', wait: { words: WAIT, after: 'each' } };
  const has = (row: string): boolean => options.only.length === 0 || options.only.includes(row);
  const figures = [
    ...(await space(sides, options.keys, print)),
    ...(has('writes') ? await rates('writes', SET, 1, sides, options, print) : []),
    ...(has('writes') ? await rates('writes', SET, 16, [...sides, each], options, print) : []),
    ...(has('reads') ? await rates('reads', GET, 1, sides, options, print) : []),
    ...(has('reads') ? await rates('reads', GET, 16, sides, options, print) : []),
    ...(has('restart') ? await restarts(sides, options.runs, print) : []),
    ...(options.more === 0 || !has('growth') ? [] : await growth([redis, quorate], options.more, print)),
  ];
  print(`\n${table(figures)}`);
  for (const { servers } of sides) await servers.stop();
  return 0;
}

/** Writes all keys to every side, and measures memory and disk use per key. */
function space(sides: readonly Side[], keys: number, print: (text: string) => void): Promise<readonly Figure[]> {
  const measures: readonly Measure[] = [
    { label: `memory per key and node, ${keys.toLocaleString('en-US')} keys`, unit: 'bytes', better: 'lower' },
    { label: 'disk per key and node', unit: 'bytes', better: 'lower' },
  ];
  const fill = async ({ servers }: Side): Promise<readonly number[]> => {
    const [memory, disk] = [servers.memoryBytes, servers.diskBytes];
    await write(servers, keys, keys);
    const taken = [(servers.memoryBytes - memory) / keys, (servers.diskBytes - disk) / keys];
    await write(servers, keys, WARM_UP_WRITES - keys);
    return taken;
  };
  return measureAlternating(1, measures, sides, fill, print);
}

/** Performs `times` writes, cycling through the keys in order. */
async function write(servers: Servers, keys: number, times: number): Promise<void> {
  const load: Load = { operation: SET, pipeline: 16 };
  let next = 0;
  if (times > 0)
    await drive(
      servers,
      load,
      () => next++ % keys,
      (operations) => operations >= times,
    );
}

function rates(
  label: string,
  operation: readonly string[],
  pipeline: number,
  sides: readonly Side[],
  { runs, keys, forMs }: StoreBenchOptions,
  print: (text: string) => void,
): Promise<readonly Figure[]> {
  const measures: readonly Measure[] = [
    { label: `${label}, pipeline ${pipeline}`, unit: '/s', better: 'higher' },
    { label: '… p50 latency', unit: 'ms', better: 'lower' },
    { label: '… p99 latency', unit: 'ms', better: 'lower' },
    { label: '… CPU per operation, all nodes', unit: 'µs', better: 'lower' },
  ];
  const measure = async ({ servers, wait }: Side): Promise<readonly number[]> => {
    const { perSecond, p50Ms, p99Ms, cpuMicros, unconfirmed } = await drive(
      servers,
      { operation, pipeline, wait: operation === SET ? wait : undefined },
      () => Math.floor(Math.random() * keys),
      (_operations, ms) => ms >= forMs,
    );
    if (unconfirmed > 0) print(`${unconfirmed} writes were not confirmed in time; the machine is probably overloaded`);
    return [perSecond, p50Ms, p99Ms, cpuMicros];
  };
  return measureAlternating(runs, measures, sides, measure, print);
}

function restarts(sides: readonly Side[], runs: number, print: (text: string) => void): Promise<readonly Figure[]> {
  const measure: Measure = { label: 'restart until all keys are served', unit: 's', better: 'lower' };
  return measureAlternating(
    runs,
    [measure],
    sides,
    async ({ servers }) => [await seconds(() => servers.restart())],
    print,
  );
}

function growth(sides: readonly Side[], more: number, print: (text: string) => void): Promise<readonly Figure[]> {
  const measure: Measure = { label: `growth by ${more} nodes`, unit: 's', better: 'lower' };
  return measureAlternating(
    1,
    [measure],
    sides,
    async ({ servers }) => [await seconds(() => servers.grow(more))],
    print,
  );
}

async function seconds(work: () => Promise<void>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1000;
}
