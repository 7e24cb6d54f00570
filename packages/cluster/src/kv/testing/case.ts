import { sleepUnlessAborted } from '@quorate/env/async';
import { ConformanceError } from '@quorate/env/conformance';
import type { KvKey, KvKeyPart } from '../encoding/keys.ts';
import { Kv } from '../kv.ts';
import type { KvStore } from '../store.ts';
import type { KvEnv } from '../time.ts';

/** The store under test. It need not be empty: each case uses keys under a random prefix. */
export interface KvSubject {
  /** The clock, timers and random source. */
  readonly env: KvEnv;
  /** The store. */
  readonly store: KvStore;
  /** Another client of the same data. Default: `store`. */
  readonly otherStore?: KvStore;
}

/** One requirement of the key-value API. */
export interface KvConformanceCase {
  /** The requirement as a sentence. */
  readonly name: string;
  /** Rejects if the subject violates it. */
  run(subject: KvSubject): Promise<void>;
}

export interface CaseContext {
  readonly env: KvEnv;
  readonly kv: Kv;
  /** A second client, which shares no local state with `kv`. */
  readonly other: Kv;
  /** Returns a key under the case's prefix. */
  key(...parts: KvKeyPart[]): KvKey;
  /** The selector of all the case's keys. */
  readonly all: { readonly prefix: KvKey };
}

export const kvCase = (name: string, run: (context: CaseContext) => Promise<void>): KvConformanceCase => ({
  name,
  async run({ env, store, otherStore = store }) {
    const random = env.random.stream('kv-conformance');
    const prefix = [`conformance ${random.uint32()} ${name}`];
    const [kv, other] = [new Kv(store, env), new Kv(otherStore, env)];
    try {
      await run({ env, kv, other, key: (...parts) => [...prefix, ...parts], all: { prefix } });
    } finally {
      kv.close();
      other.close();
    }
  },
});

const show = (value: unknown): string =>
  JSON.stringify(value, (_, each) =>
    typeof each === 'bigint' ? `${each}n` : each === undefined ? '(undefined)' : each,
  );

export function expectEqual(actual: unknown, expected: unknown, what: string): void {
  if (show(actual) !== show(expected))
    throw new ConformanceError(`${what}: expected ${show(expected)}, got ${show(actual)}`);
}

export async function expectCode(call: () => unknown, code: string, what: string): Promise<void> {
  try {
    await call();
  } catch (error) {
    const { code: actual, outcome } = error as { code?: string; outcome?: string };
    return expectEqual([actual ?? String(error), outcome], [code, 'not-applied'], what);
  }
  throw new ConformanceError(`${what}: expected the error ${code}`);
}

const PATIENCE_MS = 30_000;

export async function eventually(env: KvEnv, what: string, condition: () => Promise<boolean>): Promise<void> {
  const deadline = env.clock.monotonic() + PATIENCE_MS;
  while (!(await condition())) {
    if (env.clock.monotonic() > deadline) throw new ConformanceError(`timed out waiting for ${what}`);
    await sleepUnlessAborted(env, 50);
  }
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

export const valuesOf = async (entries: AsyncIterable<{ readonly value: unknown }>): Promise<unknown[]> =>
  (await collect(entries)).map(({ value }) => value);

/** Sets the keys 0 to `count` − 1 to their own numbers. */
export async function fill({ kv, key }: CaseContext, count: number): Promise<void> {
  for (let first = 0; first < count; first += 1000) {
    const atomic = kv.atomic();
    for (let number = first; number < Math.min(count, first + 1000); number += 1) atomic.set(key(number), number);
    await atomic.commit();
  }
}
