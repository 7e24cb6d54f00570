import type { Env } from '@quorate/env';
import { sleepUnlessAborted } from '@quorate/env/async';
import { checkBank, checkListAppend, explainAnomalies } from '@quorate/sim/check';
import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { KvU64 } from './encoding/u64.ts';
import { Kv } from './kv.ts';
import { KvError, type KvStore, type KvStoreSnapshot } from './store.ts';
import { MemoryKvStore } from './stores/memory-store.ts';
import { collect } from './testing/case.ts';
import { BankWorkload, kvConformance, ListAppendWorkload } from './testing/index.ts';
import type { KvTransaction } from './transactions/transaction.ts';

function simulate<T>(run: (env: Env) => Promise<T>): Promise<T> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  return world.settle(node.call(run), 3_600_000);
}

/** A memory store whose calls take up to 2 ms each way. `commit` replaces the commit of its snapshots. */
function remoteStore(
  env: Env,
  commit?: (real: KvStoreSnapshot, ...call: Parameters<KvStoreSnapshot['commit']>) => ReturnType<KvStore['commit']>,
) {
  const store = new MemoryKvStore(env);
  const random = env.random.stream('latency');
  const calls = { reads: 0, commits: 0, openSnapshots: 0 };
  const remote = async <T>(kind: 'reads' | 'commits', call: () => Promise<T>): Promise<T> => {
    calls[kind] += 1;
    await sleepUnlessAborted(env, 2 * random.float());
    const result = await call();
    await sleepUnlessAborted(env, 2 * random.float());
    return result;
  };
  const delayed: KvStore = {
    read: (scans) => remote('reads', () => store.read(scans)),
    commit: (write) => remote('commits', () => store.commit(write)),
    waitForChange: (known, options) => store.waitForChange(known, options),
    snapshot() {
      const real = store.snapshot();
      let isOpen = true;
      calls.openSnapshots += 1;
      return {
        read: (scans) => remote('reads', () => real.read(scans)),
        count: (span) => remote('reads', () => real.count(span)),
        commit: (reads, write) => remote('commits', () => commit?.(real, reads, write) ?? real.commit(reads, write)),
        close() {
          if (isOpen) calls.openSnapshots -= 1;
          isOpen = false;
          real.close();
        },
      };
    },
  };
  return { store: delayed, calls, kv: new Kv(delayed, env) };
}

const increment = async (tx: KvTransaction, name: string | number = 'n'): Promise<void> =>
  tx.set([name], ((await tx.get<number>([name])).value ?? 0) + 1);
const times = <T>(count: number, run: (index: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, index) => run(index)));

describe('the memory store', () => {
  test.each(kvConformance)('$name', async ({ run }) => {
    await expect(simulate((env) => run({ env, store: remoteStore(env).store }))).resolves.toBeUndefined();
  });
});

describe('the workloads', () => {
  const check = (commit?: Parameters<typeof remoteStore>[1]) =>
    simulate(async (env) => {
      const { store, kv } = remoteStore(env, commit);
      const random = env.random.stream('workload');
      const [lists, bank] = [new ListAppendWorkload({ random }), new BankWorkload({ random })];
      await bank.setUp(kv);
      await times(4, async (client) => {
        const own = new Kv(store, env);
        for (let step = 0; step < 30; step += 1) await Promise.all([lists.step(own, client), bank.step(own, client)]);
      });
      await lists.readAll(kv, 'final');
      return [
        explainAnomalies(lists.history, checkListAppend(lists.history)),
        explainAnomalies(bank.history, checkBank(bank.history, bank)),
      ];
    });

  test('record valid histories on a correct store', async () => {
    expect(await check()).toEqual(['', '']);
  });

  test('expose a store that does not validate reads', async () => {
    const [lists, bank] = await check((real, _, write) => real.commit([], write));
    expect(lists).not.toBe('');
    expect(bank).toContain('wrong-total');
  });
});

describe('reads', () => {
  test('of one turn share a call of the store', () =>
    simulate(async (env) => {
      const { kv, calls } = remoteStore(env);
      await times(1500, (index) => kv.get([index]));
      await kv.transaction((tx) => times(10, (index) => tx.get([index])));
      expect(calls).toEqual({ reads: 3, commits: 0, openSnapshots: 0 });
    }));

  test('do not fail because another read of the batch is forbidden', () =>
    simulate(async (env) => {
      const { store } = remoteStore(env);
      const read: KvStore['read'] = async (scans) => {
        if (scans.some(({ start }) => start.length > 5)) throw new KvError('permission-denied', 'forbidden');
        return store.read(scans);
      };
      const kv = new Kv({ ...store, read }, env);
      const results = await Promise.allSettled([kv.get(['a']), kv.get(['secret'])]);
      expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
    }));

  test('in a transaction agree with the committed result of its writes', () =>
    simulate(async (env) => {
      const kv = new Kv(new MemoryKvStore(env), env);
      const random = env.random.stream('test');
      for (let round = 0; round < 100; round += 1) {
        const options = { limit: 1 + random.below(8), batchSize: 1 + random.below(3), reverse: random.below(2) === 0 };
        const selector = { start: [random.below(3)], end: [3 + random.below(6)] };
        const view = async (reader: Kv | KvTransaction) => [
          (await collect(reader.list(selector, options))).map(({ key, value }) => [key, value]),
          await reader.count(selector),
        ];
        const inside = await kv.transaction((tx) => {
          for (let write = 0; write < 4; write += 1)
            tx[(['delete', 'sum', 'max'] as const)[random.below(3)]!]([random.below(8)], 2n);
          return view(tx);
        });
        expect(inside).toEqual(await view(kv));
      }
    }));
});

describe('a transaction', () => {
  test('is not run again after an unknown outcome', () =>
    simulate(async (env) => {
      const { kv } = remoteStore(env, async (real, reads, write) => {
        await real.commit(reads, write);
        throw new KvError('timed-out', 'the response was lost', { retryable: true, outcome: 'unknown' });
      });
      await expect(kv.transaction(increment)).rejects.toMatchObject({ code: 'timed-out', outcome: 'unknown' });
      expect((await kv.get(['n'])).value).toBe(1);
    }));

  test('is run again after a transient error of the store, but not after one that it throws itself', () =>
    simulate(async (env) => {
      const transient = () => new KvError('unavailable', 'no leader', { retryable: true });
      let failures = 2;
      const { kv } = remoteStore(env, (real, reads, write) =>
        failures-- > 0 ? Promise.reject(transient()) : real.commit(reads, write),
      );
      await kv.transaction(increment);
      expect((await kv.get(['n'])).value).toBe(1);
      await expect(kv.transaction(() => Promise.reject(transient()))).rejects.toMatchObject({ code: 'unavailable' });
    }));

  test('ends at its time limit, releases its snapshot and refuses late writes', () =>
    simulate(async (env) => {
      const { kv, calls } = remoteStore(env, async () => ({ kind: 'conflict' }));
      let leaked: KvTransaction | undefined;
      const hang = (tx: KvTransaction) => {
        leaked = tx;
        return new Promise(() => {});
      };
      await expect(kv.transaction(hang)).rejects.toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
      expect(() => leaked!.set(['late'], 1)).toThrow(expect.objectContaining({ code: 'closed' }));
      const results = await Promise.allSettled([200, 100].map((timeoutMs) => kv.transaction(increment, { timeoutMs })));
      expect(results).toMatchObject([{ reason: { code: 'conflict' } }, { reason: { code: 'conflict' } }]);
      expect(calls.openSnapshots).toBe(0);
    }));

  test('on hot keys queues instead of wasting commits', () =>
    simulate(async (env) => {
      const { kv, calls } = remoteStore(env);
      await times(200, (index) =>
        kv.transaction(async (tx) => {
          await increment(tx, index % 5);
          await increment(tx, 5 + (index % 3));
        }),
      );
      expect((await kv.get([0])).value).toBe(40);
      expect(calls.commits).toBeLessThan(230);
    }));

  test('that reads a range slowly is not starved by fast writers', () =>
    simulate(async (env) => {
      const { kv } = remoteStore(env);
      let isDone = false;
      const writers = times(3, async (index) => {
        while (!isDone) await kv.transaction((tx) => increment(tx, index));
      });
      let attempts = 0;
      await kv.transaction(async (tx) => {
        attempts += 1;
        const count = await tx.count({ prefix: [] });
        await sleepUnlessAborted(env, 30);
        tx.set(['count'], count);
      });
      isDone = true;
      await writers;
      expect(attempts).toBeLessThan(12);
    }));
});

test.each<[string, (kv: Kv) => unknown]>([
  ['a key that is not an array', (kv) => kv.get('a' as never)],
  ['an empty key', (kv) => kv.set([], 1)],
  ['a null key part', (kv) => kv.get([null as never])],
  ['half a surrogate pair in a key', (kv) => kv.get(['\ud800'])],
  ['a function in a value', (kv) => kv.set(['a'], { f() {} })],
  ['a misspelt option', (kv) => kv.set(['a'], 1, { expiresIn: 1 } as never)],
  ['an infinite expiry', (kv) => kv.set(['a'], 1, { expireIn: Number.POSITIVE_INFINITY })],
  ['a malformed versionstamp', (kv) => kv.atomic().check({ key: ['a'], versionstamp: '1' })],
  ['a negative operand', (kv) => kv.atomic().sum(['a'], -1n)],
  ['an atomic operation without commit()', (kv) => kv.atomic().set(['a'], 1)],
  ['an empty selector', (kv) => kv.deleteRange({} as never)],
  ['a start outside the prefix', (kv) => kv.list({ prefix: ['a'], start: ['b'] })],
  ['a start after the end', (kv) => kv.list({ start: ['b'], end: ['a'] })],
  ['a limit of 0', (kv) => kv.list({ prefix: [] }, { limit: 0 })],
  ['a cursor outside the selector', (kv) => kv.list({ prefix: ['a'] }, { cursor: '_w==' })],
])('%s is refused', (_, call) =>
  simulate(async (env) => {
    await expect((async () => call(remoteStore(env).kv))()).rejects.toMatchObject({ code: 'invalid-argument' });
  }),
);

test.each<[string, (kv: Kv) => unknown, unknown]>([
  ['the options of a library', (kv) => kv.set(['a'], 2, { overwrite: true, strategy: 'merge' } as never), 2],
  ['null as options', (kv) => kv.set(['a'], 2, null as never), 2],
  [
    'null as an expiry',
    (kv) =>
      kv
        .atomic()
        .set(['a'], 2, { expireIn: null as never })
        .commit(),
    2,
  ],
  [
    'a check without a versionstamp',
    (kv) =>
      kv
        .atomic()
        .check({ key: ['b'] } as never)
        .set(['a'], 2)
        .commit(),
    2,
  ],
  ['a Deno.KvU64', (kv) => kv.set(['a'], { value: 2n, [Symbol.toStringTag]: 'Deno.KvU64' }), new KvU64(2n)],
  ['a nested Deno.KvU64', (kv) => kv.set(['a'], [{ value: 2n, [Symbol.toStringTag]: 'Deno.KvU64' }]), [{ value: 2n }]],
])('as in Deno, a write accepts %s', (_, write, expected) =>
  simulate(async (env) => {
    const { kv } = remoteStore(env);
    await write(kv);
    expect((await kv.get(['a'], null as never)).value).toEqual(expected);
  }),
);

test('as in Deno, list() accepts null, a fractional limit and the options of a library', () =>
  simulate(async (env) => {
    const { kv } = remoteStore(env);
    for (const n of [1, 2]) await kv.set(['a', n], n);
    const options = { limit: 1.5, cursor: null, batchSize: null, filter: () => true, take: 1, offset: 0 } as never;
    const values = [];
    for await (const { value } of kv.list({ prefix: ['a'] }, options)) values.push(value);
    expect(values).toEqual([1]);
  }));
