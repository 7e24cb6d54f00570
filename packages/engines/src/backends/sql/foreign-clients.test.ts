import { expect, test } from 'vitest';
import { mysql } from '../mysql/index.ts';
import { postgres } from '../postgres/index.ts';

const query = (): Promise<never> => Promise.reject(new TypeError('sql.trim is not a function'));

test.each([
  ['Sequelize', { query, getQueryInterface() {}, getDialect() {} }],
  ['@databases', { query, addPostCommitStep() {}, queryStream() {} }],
  ['a client that returns only rows', { query: async () => [{ name: 'a' }, { name: 'b' }] }],
])('%s is not mistaken for an outage', async (_, client) => {
  for (const shared of [postgres(client as never), mysql(client as never)]) {
    const error = { code: 'invalid-argument', message: expect.stringContaining('with an ORM') };
    await expect(shared.prepare()).rejects.toMatchObject(error);
  }
});

test('a transaction that returns only rows, like that of pg-promise, can send messages', async () => {
  const asked: string[] = [];
  const tx = {
    async query(text: string) {
      asked.push(text);
      return [];
    },
  };
  await using shared = postgres(tx as never);
  await shared.outbox('orders').send(tx as never, { key: 'a', body: 1 });
  expect(asked).toContainEqual(expect.stringContaining('insert into'));
});
