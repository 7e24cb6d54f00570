/** The form in which scenes.fixture.ts and its parts describe the operations whose cost is checked. */
import type { Capability, Coordinator } from '@quorate/engines';
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';

/**
 * How the cost of an operation may grow with the size of its scene.
 *
 * - `flat`: not at all, because the operation concerns only a few of the items.
 * - `paged`: in proportion to the items, but with several items in each request.
 * - `merged`: like `paged`, but the ports get concurrent calls for the items. A store must merge these into shared
 *   statements, unless it is in the process.
 * - `pipelined`: a request for each item, but concurrent ones, which share their round trips. It is only for a protocol
 *   that has no batched form.
 */
export type Growth = 'flat' | 'paged' | 'merged' | 'pipelined';

/** It is a function type, so that TypeScript infers the subject from the scene. */
export type Operation<Subject> = {
  (subject: Subject): Promise<unknown>;
  readonly growth: Growth;
  /** Room for requests that depend on how long it takes, such as polls. It must be far less than one per item. */
  readonly polls: number;
};

export interface Stage {
  readonly shared: Coordinator<unknown>;
  readonly env: Env;
  /** The number of items. */
  readonly size: number;
}

/** Data of one kind, and the operations on it. */
export interface Scene<Handles = unknown> {
  readonly needs?: Capability;
  /** `many` is for items that are cheap to create. */
  readonly size: 'few' | 'many';
  open(shared: Coordinator<unknown>): Handles;
  /** Creates the data, through a coordinator that is closed before the operations run. */
  fill(subject: Handles & Stage): Promise<unknown>;
  /** They run in this order. Each name starts with the method, such as `queue.list`. */
  readonly operations: Readonly<Record<string, Operation<NoInfer<Handles> & Stage>>>;
}

export const scene = <Handles>(definition: Scene<Handles>): Scene<unknown> => definition as unknown as Scene<unknown>;

const growing =
  (growth: Growth) =>
  <Subject>(run: (subject: Subject) => Promise<unknown>, polls = 0): Operation<Subject> =>
    Object.assign(run, { growth, polls });
export const flat = growing('flat');
export const paged = growing('paged');
export const merged = growing('merged');

export const HOUR_MS = 3_600_000;
export const PAGE = { limit: 5 };
/** A loaded machine must not make an operation fail. */
export const PATIENT = { timeoutMs: 60_000 };

export const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));

/** Calls `act` for each number below `count`, up to `atATime` concurrently. */
export async function repeat(count: number, act: (n: number) => Promise<unknown>, atATime = 10): Promise<void> {
  for (let at = 0; at < count; at += atATime)
    await Promise.all(times(Math.min(atATime, count - at), (n) => act(at + n)));
}

export async function until(env: Env, condition: () => Promise<boolean> | boolean): Promise<void> {
  const deadline = env.clock.monotonic() + 90_000;
  while (!(await condition())) {
    if (env.clock.monotonic() > deadline) throw new Error(`waited in vain for ${condition}`);
    await sleep(env, 50);
  }
}

export async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

export function refuse(): never {
  throw Object.assign(new Error('refused'), { retryable: false });
}
