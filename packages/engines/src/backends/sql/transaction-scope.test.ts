import { expect, test, vi } from 'vitest';
import { mysql } from '../mysql/index.ts';
import { PostgresBackend } from '../postgres/index.ts';
import { scoped, TransactionScope } from './transaction-scope.ts';

/** A `pg.Pool` with one connection. */
const poolOf = (sent: string[]) => {
  const connection = {
    query: async (text: string) => {
      sent.push(text);
      return { rows: [], rowCount: 0 };
    },
    on: () => {},
    off: () => {},
    release: () => {},
  };
  return { ...connection, totalCount: 1, connect: async () => connection };
};

test('a query is refused after its transaction has ended, on PostgreSQL', async () => {
  const sent: string[] = [];
  const { transactions } = new PostgresBackend(poolOf(sent));
  const tx = await transactions.run(async (own) => {
    await (own as ReturnType<typeof poolOf>).query('in time');
    return own as ReturnType<typeof poolOf>;
  });
  await expect(tx.query('late')).rejects.toThrow('the transaction has ended: await all queries');
  expect(sent).toEqual(['begin', 'in time', 'commit']);
});

test('a query is refused after its transaction has ended, on MySQL', async () => {
  const sent: unknown[] = [];
  const query = async (sql: unknown) => {
    sent.push((sql as { sql?: string }).sql ?? sql);
    return [[], []] as [unknown, unknown];
  };
  const connection = {
    query,
    execute: query,
    prepare: async () => ({ execute: query }),
    release: () => {},
    destroy: () => {},
  };
  const transactions = mysql({ query, getConnection: async () => connection }, { singleWriter: true }).backend
    .transactions!;
  const [tx, bound, statement] = await transactions.run(async (given) => {
    const own = given as typeof connection;
    return [own, own.query.bind(own), await own.prepare()] as const;
  });
  for (const send of [tx.query, tx.execute, bound, statement.execute])
    await expect(send('late')).rejects.toThrow('the transaction has ended');
  expect(sent).toEqual([
    ...['set autocommit = 0', 'savepoint quorate_begun', 'release savepoint quorate_begun'],
    ...['commit and no chain no release', 'set autocommit = 1'],
  ]);
});

test.each(['release', 'end', Symbol.asyncDispose] as const)(
  'the work cannot release its connection with %s',
  async (way) => {
    let isBack = false;
    await scoped(new TransactionScope(), { [way]: () => (isBack = true) } as Record<typeof way, () => unknown>, [])[
      way
    ]();
    expect(isBack).toBe(false);
  },
);

test('a query method that the work replaces does not outlive the transaction', async () => {
  const query = async (): Promise<number> => 1;
  const connection = { query, release: query };
  const tx = scoped(new TransactionScope(), connection, ['query']);
  const plain = tx.query;
  tx.query = async () => (await plain()) + 1;
  Object.defineProperty(tx, 'release', { value: plain });
  expect([await tx.query(), connection]).toEqual([2, { query, release: query }]);
  Reflect.deleteProperty(tx, 'query');
  expect(await tx.query()).toBe(1);
});

test('spies cannot bypass the transaction scope', async () => {
  const [scope, real] = [new TransactionScope(), vi.fn()];
  const tx = scoped(scope, Object.assign(Object.create({ query: () => real() }), { release: () => real() }), ['query']);
  for (const name of ['query', 'release']) vi.spyOn(tx, name);
  scope.end();
  await Promise.allSettled([tx.query(), tx.release()]);
  expect(real).not.toHaveBeenCalled();
});
