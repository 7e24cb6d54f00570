/** Conformance cases for snapshots and transactions. */
import type { KvTransaction } from '../transactions/transaction.ts';
import {
  type CaseContext,
  collect,
  expectCode,
  expectEqual,
  fill,
  type KvConformanceCase,
  kvCase,
  valuesOf,
} from './case.ts';

/** Returns how often a transaction runs if `interfere` commits between its reads and its commit. */
async function attemptsWhen(
  { kv, key }: CaseContext,
  read: (tx: KvTransaction) => Promise<unknown>,
  interfere: () => Promise<unknown>,
): Promise<number> {
  let attempts = 0;
  await kv.transaction(async (tx) => {
    await read(tx);
    if (++attempts === 1) await interfere();
    tx.set(key(), attempts);
  });
  return attempts;
}

export const transactionCases: readonly KvConformanceCase[] = [
  kvCase('a snapshot does not see later commits', async (context) => {
    const { kv, other, key, all } = context;
    await fill(context, 3);
    await kv.snapshot(async (snapshot) => {
      const first = await snapshot.get(key(0));
      await other.atomic().set(key(0), 'new').delete(key(1)).set(key(7), 7).set(key(8), 8).commit();
      await other.atomic().set(key(0), 'newer').set(key(1), 'again').delete(key(2)).commit();
      expectEqual(await snapshot.get(key(0)), first, 'a repeated read');
      expectEqual(await valuesOf(snapshot.list(all, { batchSize: 2 })), [0, 1, 2], 'a list');
      expectEqual(await valuesOf(snapshot.list(all, { reverse: true, limit: 2 })), [2, 1], 'a reverse list');
      expectEqual(await snapshot.count(all), 3, 'the count');
    });
    expectEqual(await valuesOf(kv.list(all)), ['newer', 'again', 7, 8], 'the latest state');
  }),

  kvCase('a transaction sees its own writes, and nobody else does before it commits', async (context) => {
    const { kv, other, key, all } = context;
    await fill(context, 5);
    await kv.atomic().sum(key(5), 5n).commit();
    const expected = ['-1', '2', 'three', '4', '6'];
    await kv.transaction(async (tx) => {
      tx.set(key(-1), -1);
      tx.set(key(3), 'three');
      tx.sum(key(5), 1n);
      expectEqual(await tx.deleteRange({ start: key(0), end: key(2) }), 2, 'the number of deleted keys');
      const entries = await tx.getMany([key(0), key(2), key(3), key(5)]);
      expectEqual(
        entries.map(({ value }) => String(value)),
        ['null', '2', 'three', '6'],
        'single keys',
      );
      expectEqual((await valuesOf(tx.list(all, { batchSize: 1 }))).map(String), expected, 'a list');
      expectEqual(await collect(tx.keys(all, { reverse: true, limit: 2 })), [key(5), key(4)], 'a reverse list');
      expectEqual([await tx.count(all), await other.count(all)], [5, 6], 'the counts inside and outside');
    });
    expectEqual((await valuesOf(other.list(all))).map(String), expected, 'the committed state');
  }),

  kvCase('a transaction that throws or is too large writes nothing', async ({ kv, key, all }) => {
    const failure = new Error('refused by the application');
    const throwing = kv.transaction((tx) => {
      tx.set(key(0), 0);
      throw failure;
    });
    expectEqual(await throwing.catch((error) => error === failure), true, 'the same error');
    const writeTooMany = (tx: KvTransaction): void => {
      for (let at = 0; at <= 1000; at += 1) tx.set(key(at), at);
    };
    await expectCode(() => kv.transaction(writeTooMany), 'too-large', '1,001 writes');
    expectEqual(await kv.count(all), 0, 'the count');
  }),

  kvCase('a change of a key that was read causes a retry', async (context) => {
    const { other, key } = context;
    const read = (tx: KvTransaction) => tx.get(key(0));
    expectEqual(await attemptsWhen(context, read, () => other.set(key(0), 1)), 2, 'after an insertion');
    expectEqual(await attemptsWhen(context, read, () => other.set(key(0), 2)), 2, 'after an update');
    expectEqual(await attemptsWhen(context, read, () => other.delete(key(0))), 2, 'after a deletion');
    expectEqual(await attemptsWhen(context, read, () => other.set(key(1), 1)), 1, 'after a write of another key');
    expectEqual(
      await attemptsWhen(context, read, () => other.set(key(), 1)),
      1,
      'after a write of a key that is only written',
    );
  }),

  kvCase('a phantom in a range that was read causes a retry', async (context) => {
    const { other, key, all } = context;
    const list = (options: object) => (tx: KvTransaction) => collect(tx.list(all, options));
    const insert = (number: number) => () => other.set(key(number), number);
    expectEqual(await attemptsWhen(context, list({}), insert(10)), 2, 'in an empty range');
    expectEqual(await attemptsWhen(context, (tx) => tx.count(all), insert(20)), 2, 'in a counted range');
    expectEqual(await attemptsWhen(context, list({ limit: 2 }), insert(15)), 2, 'between two entries');
    expectEqual(await attemptsWhen(context, list({ limit: 2 }), insert(17)), 1, 'beyond the limit');
    expectEqual(await attemptsWhen(context, list({ limit: 1, reverse: true }), insert(30)), 2, 'above a reverse list');
    expectEqual(await attemptsWhen(context, list({}), () => other.delete(key(15))), 2, 'after a deletion');
  }),

  kvCase('write skew is prevented', async (context) => {
    const { kv, other, key, all } = context;
    await fill(context, 6);
    const leaveUnlessLast = (number: number) =>
      (number % 2 ? kv : other).transaction(async (tx) => {
        if ((await tx.count(all)) > 1) tx.delete(key(number));
      });
    await Promise.all([0, 1, 2, 3, 4, 5].map(leaveUnlessLast));
    expectEqual(await kv.count(all), 1, 'the number of remaining keys');
  }),

  kvCase('concurrent increments of one key are all applied once', async ({ kv, other, key }) => {
    const increment = (_: unknown, at: number) =>
      (at % 2 ? kv : other).transaction(async (tx) => {
        const next = ((await tx.get<number>(key(0))).value ?? 0) + 1;
        tx.set(key(0), next);
        return next;
      });
    const results = await Promise.all(Array.from({ length: 30 }, increment));
    expectEqual([new Set(results).size, (await kv.get(key(0))).value], [30, 30], 'distinct results and the total');
  }),

  kvCase('a call with an aborted signal changes nothing', async ({ kv, key, all }) => {
    const options = { signal: AbortSignal.abort() };
    await expectCode(() => kv.get(key(0), options), 'aborted', 'get');
    await expectCode(() => kv.set(key(0), 0, options), 'aborted', 'set');
    await expectCode(() => kv.transaction((tx) => tx.set(key(0), 0), options), 'aborted', 'transaction');
    expectEqual(await kv.count(all), 0, 'the count');
  }),
];
