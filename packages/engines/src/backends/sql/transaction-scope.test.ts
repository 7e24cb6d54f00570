import { expect, test, vi } from 'vitest';
import { mysql } from '../mysql/index.ts';
import { PostgresBackend } from '../postgres/index.ts';
import { Loan, lend } from './transaction-scope.ts';

/** A pool of one connection, as `pg` has it. */
const poolOf = (asked: string[]) => {
  const connection = {
    query: async (text: string) => {
      asked.push(text);
      return { rows: [], rowCount: 0 };
    },
    on: () => {},
    off: () => {},
    release: () => {},
  };
  return { ...connection, totalCount: 1, connect: async () => connection };
};

test('a query that nobody awaited is refused once its transaction has ended, since the connection is somebody else’s by then', async () => {
  const asked: string[] = [];
  const { transactions } = new PostgresBackend(poolOf(asked));
  const tx = await transactions.run(async (own) => {
    await (own as ReturnType<typeof poolOf>).query('in time');
    return own as ReturnType<typeof poolOf>;
  });
  await expect(tx.query('late')).rejects.toThrow('the transaction has ended: await all queries');
  expect(asked).toEqual(['begin', 'in time', 'commit']);
});

test('the same on MySQL', async () => {
  const asked: unknown[] = [];
  const query = async (sql: unknown) => {
    asked.push((sql as { sql?: string }).sql ?? sql);
    return [[], []] as [unknown, unknown];
  };
  const connection = {
    query,
    execute: query,
    prepare: async () => ({ execute: query }),
    release: () => {},
    destroy: () => {},
  };
  const { transactions } = mysql({ query, getConnection: async () => connection }).backend as unknown as {
    transactions: { run<T>(work: (tx: typeof connection) => Promise<T>): Promise<T> };
  };
  const [tx, bound, statement] = await transactions.run(
    async (own) => [own, own.query.bind(own), await own.prepare()] as const,
  );
  for (const ask of [tx.query, tx.execute, bound, statement.execute])
    await expect(ask('late')).rejects.toThrow('the transaction has ended');
  expect(asked).toEqual([
    ...['set autocommit = 0', 'savepoint quorate_begun', 'release savepoint quorate_begun'],
    ...['commit and no chain no release', 'set autocommit = 1'],
  ]);
});

test.each(['release', 'end', Symbol.asyncDispose] as const)(
  'the work cannot give its connection back by %s',
  async (way) => {
    let isBack = false;
    await lend(new Loan(), { [way]: () => (isBack = true) } as Record<typeof way, () => unknown>, [])[way]();
    expect(isBack).toBe(false);
  },
);

test('a query that the work has wrapped is its own', async () => {
  const query = async (): Promise<number> => 1;
  const connection = { query, release: query };
  const tx = lend(new Loan(), connection, ['query']);
  const plain = tx.query;
  tx.query = async () => (await plain()) + 1;
  Object.defineProperty(tx, 'release', { value: plain });
  expect([await tx.query(), connection]).toEqual([2, { query, release: query }]);
  Reflect.deleteProperty(tx, 'query');
  expect(await tx.query()).toBe(1);
});

test('spies reach no more than the work does', async () => {
  const [loan, real] = [new Loan(), vi.fn()];
  const tx = lend(loan, Object.assign(Object.create({ query: () => real() }), { release: () => real() }), ['query']);
  for (const name of ['query', 'release']) vi.spyOn(tx, name);
  loan.end();
  await Promise.allSettled([tx.query(), tx.release()]);
  expect(real).not.toHaveBeenCalled();
});
