/** Cases for backends whose transactions are synchronous. */
import type { SyncTransactions } from '../../ports/sync-transactions.ts';
import { expectCode, expectEqual } from '../expect.ts';
import { type EngineCase, type EngineClient, withClients } from '../subject.ts';

const ONE = Uint8Array.of(1);

const syncCase = (
  name: string,
  run: (transactions: SyncTransactions<unknown>, client: EngineClient) => Promise<void>,
): EngineCase => ({
  name: `synchronous transaction: ${name}`,
  run: (subject) =>
    withClients(subject, 1, async (client) => {
      const { syncTransactions } = client.shared.backend;
      if (syncTransactions !== undefined) await run(syncTransactions, client);
    }),
});

export const syncTransactionCases: readonly EngineCase[] = [
  syncCase('its writes are stored only if the callback returns a value', async (transactions, { shared }) => {
    const writing =
      <T>(end: () => T) =>
      (tx: unknown): T => {
        const { records, logs } = transactions.within(tx);
        records.put('sync', ONE, 0n);
        logs.append('sync', 0n, ONE);
        return end();
      };
    const stored = async (): Promise<object> => ({
      hasRecord: (await shared.backend.records.get('sync')) !== undefined,
      entries: (await shared.backend.logs.read('sync', 0n, 9)).length,
    });
    const fail = (): never => {
      throw Object.assign(new Error('enough'), { code: 'enough' });
    };
    await expectCode(() => transactions.run(writing(fail)), 'enough', 'a callback that throws');
    await expectCode(() => transactions.run(writing(async () => 1)), 'invalid-argument', 'an asynchronous callback');
    expectEqual(await stored(), { hasRecord: false, entries: 0 }, 'the data after the rollbacks');
    expectEqual(await transactions.run(writing(() => 'done')), 'done', 'the result');
    expectEqual(await stored(), { hasRecord: true, entries: 1 }, 'the data after the commit');
  }),

  syncCase('its stores refuse a write after it has ended', async (transactions) => {
    const { records } = await transactions.run((tx) => transactions.within(tx));
    await expectCode(async () => records.put('late', ONE, 0n), 'invalid-argument', 'a late write');
  }),

  syncCase('it can be guarded only while the lock is held', async (transactions, { shared }) => {
    const held = await shared.lock('sync guard').acquire();
    const guarded = (): Promise<void> => transactions.run((tx) => transactions.within(tx).guard(held.name, held.token));
    await guarded();
    await held.release();
    await expectCode(guarded, 'lease-lost', 'guard() after the release');
  }),
];
