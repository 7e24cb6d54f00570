/** Runs the operations of all scenes at two sizes, and reports those whose cost grows faster than it may. */
import { type Backend, Coordinator } from '@quorate/engines';
import type { Env } from '@quorate/env';
import { type Growth, type Scene, until } from './scene.fixture.ts';
import { SCENES } from './scenes.fixture.ts';

/**
 * - `requests` and `bytes`: the calls of the backend's ports, with their arguments and results.
 * - `rounds`: the longest chain of such calls in which each has started after the previous one had ended.
 * - `statements` and `received`: the requests that reach the server, and the bytes that it returns.
 * - `work`: what the server does for them, in pages, rows or commands.
 */
type Unit = 'requests' | 'rounds' | 'bytes' | 'statements' | 'received' | 'work';
export type Cost = Partial<Record<Unit, number>>;

/** An empty and prepared backend. */
export interface Site {
  readonly env: Env;
  connect(): Backend<unknown>;
  /** Returns the server's running totals. */
  totals?(): Promise<Cost>;
  /** Runs after each scene has been filled. */
  settle?(): Promise<unknown>;
}

export interface GrowthSubject {
  /** The smaller number of items in the scenes with `many`. Default 100. */
  readonly many?: number;
  /** Operations that may grow faster on this backend than their scene says. */
  readonly exceptions?: Readonly<Record<string, Growth>>;
  /** Calls `use` with a site that shares no data with that of another `name`. */
  withSite(name: string, use: (site: Site) => Promise<void>): Promise<void>;
}

const FACTOR = 10;
const FEW = 10;
/** A paged operation handles at least this many items for each request. */
const PAGE_MIN = 5;
/** The units in which several items must share their cost. */
const SHARED: Readonly<Record<Exclude<Growth, 'flat'>, readonly Unit[]>> = {
  paged: ['requests', 'statements'],
  merged: ['rounds', 'statements'],
  pipelined: ['rounds'],
};
/** Room for background requests, and for the depth of indexes. */
const SLACK: Required<Cost> = { requests: 3, rounds: 3, statements: 5, bytes: 1000, received: 2000, work: 60 };

export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  if (typeof value !== 'object' || value === null) return 1;
  const isData = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  return isData ? Object.values(value).reduce((sum: number, each) => sum + sizeOf(each), 0) : 1;
}

/**
 * Returns a view of `target` that calls `start` for each asynchronous call. When the call has ended, the function that
 * `start` has returned gets the size of its arguments and its result.
 */
export function observed<T extends object>(
  target: T,
  start: () => (bytes: number) => void,
  nested: readonly string[] = [],
): T {
  const get = (_: object, name: string): unknown => {
    const member: unknown = Reflect.get(target, name);
    if (nested.includes(name) && member !== undefined) return observed(member as object, start);
    if (typeof member !== 'function') return member;
    return (...args: unknown[]) => {
      const result: unknown = member.apply(target, args);
      if (!(result instanceof Promise)) return result;
      const report = start();
      result.then(
        (value) => report(sizeOf([args, value])),
        () => report(0),
      );
      return result;
    };
  };
  return new Proxy({}, { get, has: (_, name) => name in target }) as T;
}

const PORTS = ['leases', 'records', 'logs', 'meters', 'queues', 'streams', 'outboxes', 'actors'];

async function measure(site: Site, scene: Scene, size: number, costs: Map<string, Cost>): Promise<void> {
  const { env } = site;
  const coordinator = (backend: Backend<unknown>): Coordinator<unknown> =>
    new Coordinator(backend, env, undefined, { onWarning() {}, handleSignals: false });
  const subjectOf = (shared: Coordinator<unknown>) => ({ ...(scene.open(shared) as object), shared, env, size });
  let unanswered = 0;
  const track = () => {
    unanswered += 1;
    return (): void => {
      unanswered -= 1;
    };
  };
  {
    await using filling = coordinator(observed(site.connect(), track, PORTS));
    if (scene.needs !== undefined && !filling.capabilities.includes(scene.needs)) return;
    await scene.fill(subjectOf(filling));
  }
  // On a loaded machine, requests for statistics can outlast `close()`. They must not count towards an operation.
  await until(env, () => unanswered === 0);
  await site.settle?.();

  const ports = { requests: 0, rounds: 0, bytes: 0 };
  const start = () => {
    const round = ports.rounds + 1;
    return (bytes: number): void => {
      ports.requests += 1;
      ports.rounds = Math.max(ports.rounds, round);
      ports.bytes += bytes;
    };
  };
  await using shared = coordinator(observed(site.connect(), start, PORTS));
  const subject = subjectOf(shared);
  const totals = async (): Promise<Cost> => ({ ...ports, ...(await site.totals?.()) });
  for (const [name, run] of Object.entries(scene.operations)) {
    const before = await totals();
    await run(subject).catch((cause: unknown) => {
      throw new Error(`${name} failed: ${cause}`, { cause });
    });
    const after = Object.entries(await totals());
    costs.set(name, Object.fromEntries(after.map(([unit, total]) => [unit, total - before[unit as Unit]!])));
  }
}

/** Returns the most that an operation may cost at the larger size. `added` is the number of further items. */
function allowed(growth: Growth, unit: Unit, small: number, added: number): number {
  if (growth === 'flat') return 2 * small + SLACK[unit];
  if (SHARED[growth].includes(unit)) return small + added / PAGE_MIN;
  // A larger table has deeper indexes and other plans. A quadratic cost would be a hundred times as much.
  return 3 * FACTOR * small + SLACK[unit];
}

/** Returns a line for each operation and unit that has grown too fast. */
export async function excessiveGrowth(
  { many = 100, exceptions = {}, withSite }: GrowthSubject,
  scenes: readonly Scene[] = SCENES,
): Promise<string[]> {
  const baseOf = (scene: Scene): number => (scene.size === 'many' ? many : FEW);
  async function costsAt(factor: number): Promise<Map<string, Cost>> {
    const costs = new Map<string, Cost>();
    await withSite(`times${factor}`, async (site) => {
      for (const scene of scenes) await measure(site, scene, factor * baseOf(scene), costs);
    });
    return costs;
  }
  const small = await costsAt(1);
  const large = await costsAt(FACTOR);
  return scenes.flatMap((scene) =>
    Object.entries(scene.operations).flatMap(([name, operation]) => {
      const growth = exceptions[name] ?? operation.growth;
      return (Object.entries(large.get(name) ?? {}) as [Unit, number][]).flatMap(([unit, cost]) => {
        // Among so few rows, a database prefers to scan, and the sweeps of old rows have not reached their limit.
        if (unit === 'work' && scene.size === 'few') return [];
        // The other kinds have a bound on their requests.
        if (unit === 'rounds' && (growth === 'flat' || growth === 'paged')) return [];
        const before = small.get(name)![unit]!;
        const isAllowed = cost - operation.polls <= allowed(growth, unit, before, (FACTOR - 1) * baseOf(scene));
        return isAllowed ? [] : `${name} is not ${growth}: ${before} and ${cost} ${unit}`;
      });
    }),
  );
}
