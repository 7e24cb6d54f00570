import { expect, test } from 'vitest';
import { Warnings } from '../../../runtime/warnings.ts';
import { type PostgresJs, withPostgresJs } from './postgres-js-transaction.ts';

/** A client whose queries are sent when they are awaited, by the field `handler`. */
function lazyClient(handler: PropertyKey, strings: PropertyKey, kept: (text: string) => unknown) {
  const sent: string[] = [];
  const unsafe = (text: string): object => {
    const query = {
      [strings]: kept(text),
      [handler]: () => query.resolve(sent.push(text)),
      resolve: (_result: unknown): void => {},
      reject: (_error: unknown): void => {},
      then(resolve: () => void, reject: () => void): void {
        Object.assign(query, { resolve, reject });
        Reflect.get(query, handler)();
      },
    };
    return query;
  };
  const begin = (work: (tx: object) => Promise<void>): Promise<void> => work({ unsafe });
  return { sent, sql: { unsafe, begin } as unknown as PostgresJs };
}

test.each([
  ['postgres.js', () => lazyClient('handler', 'strings', (text) => [text])],
  ["Bun's client", () => lazyClient(Symbol('handler'), Symbol('strings'), (text) => text)],
])('%s refuses a commit by the work, and queries after the transaction', async (_client, make) => {
  const { sent, sql } = make();
  await withPostgresJs(
    sql,
    async (lent) => {
      const tx = lent as PostgresJs;
      await tx.unsafe('insert into charges values (1)');
      await expect(tx.unsafe('commit')).rejects.toThrow('already runs in a transaction');
    },
    new Warnings(),
  );
  const { tx } = await withPostgresJs(sql, async (lent) => ({ tx: lent as PostgresJs }), new Warnings());
  await expect(tx.unsafe('insert into charges values (2)')).rejects.toThrow('the transaction has ended');
  expect(sent).toEqual(['insert into charges values (1)']);
});
