/** Cases for idempotency keys: the work runs once, and every caller receives its result. */

import type { Claim } from '../../features/once/claims.ts';
import type { RecordStore } from '../../ports/backend.ts';
import { retry } from '../../runtime/async/retry.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { EngineError } from '../../runtime/errors/engine-error.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, withClients } from '../subject.ts';
import { claimOf } from './request-claim.ts';

/** Increments a counter in the backend, within the transaction if there is one. Returns the new count. */
async function charge({ shared }: EngineClient, tx: unknown, account: string): Promise<number> {
  const { joined, transactions, records } = shared.backend;
  const within: RecordStore = transactions === undefined ? records : joined!.records(tx);
  const present = await within.get(account);
  const count = (present?.value[0] ?? 0) + 1;
  await within.put(account, Uint8Array.of(count), present?.revision ?? 0n);
  return count;
}

const charged = async ({ shared }: EngineClient, account: string): Promise<number> =>
  (await shared.backend.records.get(account))?.value[0] ?? 0;

/** Retries the call for as long as it is rejected with `in-progress`. */
function retryWhileInProgress({ env }: EngineSubject, send: () => Promise<unknown>): Promise<unknown> {
  const retryIf = (error: unknown): boolean => {
    expectEqual(
      (error as { code?: string }).code ?? String(error),
      'in-progress',
      'error code while the work is running',
    );
    return true;
  };
  return retry(env, send, { delayMs: 20, retryIf });
}

export const onceCases: readonly EngineCase[] = [
  {
    name: '20 concurrent calls with one key run the work once, and all eventually receive its result',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const send = (client: EngineClient): Promise<unknown> =>
          retryWhileInProgress(subject, () =>
            client.shared.once('order 1', async (tx) => ({ n: await charge(client, tx, 'account 1') })),
          );
        const results = await Promise.all(Array.from({ length: 20 }, (_, i) => send(i % 2 === 0 ? first! : second!)));
        expectEqual(results, Array(20).fill({ n: 1 }), 'results');
        expectEqual(await charged(first!, 'account 1'), 1, 'side effects');
      }),
  },
  {
    name: 'a duplicate call fails with in-progress while the work runs, and with mismatch if its body differs',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const never = (): never => expectThat(false, 'the work must not run again') as never;
        const result = await first!.shared.once(
          'order 2',
          async () => {
            await expectCode(
              () => second!.shared.once('order 2', never, { body: 'a' }),
              'in-progress',
              'concurrent call',
            );
            return 'done';
          },
          { body: 'a' },
        );
        expectEqual(result, 'done', 'result of the first call');
        expectEqual(await second!.shared.once('order 2', never, { body: 'a' }), 'done', 'result of the duplicate call');
        await expectCode(
          () => second!.shared.once('order 2', never, { body: 'b' }),
          'mismatch',
          'call with a different body',
        );
      }),
  },
  {
    name: 'failed work stores no result, and the next call runs it again',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const fail = async (tx: unknown): Promise<never> => {
          if (first!.shared.backend.transactions !== undefined) await charge(first!, tx, 'account 3');
          throw Object.assign(new Error('no money'), { code: 'no money' });
        };
        await expectCode(() => first!.shared.once('order 3', fail), 'no money', 'error of the first call');
        await second!.shared.once('order 3', (tx) => charge(second!, tx, 'account 3'));
        expectEqual(await charged(first!, 'account 3'), 1, 'side effects');
        expectEqual(await first!.shared.once('order 3', fail), 1, 'stored result');
      }),
  },
  {
    name: 'work whose result cannot be stored counts as applied, and is not repeated',
    run: (subject) =>
      withClients(subject, 2, async (...clients) => {
        const id = randomId(subject.env);
        for (const client of clients) {
          const work = async (tx: unknown): Promise<symbol> => Symbol(await charge(client, tx, `account ${id}`));
          const outcome = await client.shared.once(`order ${id}`, work).catch((error: EngineError) => error.outcome);
          expectEqual(outcome, 'applied', 'outcome');
        }
        expectEqual(await charged(clients[0]!, `account ${id}`), 1, 'side effects');
      }),
  },
  {
    name: 'work that fails in a nested call is not reported as not-applied',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const work = (): Promise<unknown> => shared.once('invalid\0key', () => 1);
        const error = (await shared.once(randomId(subject.env), work).catch((thrown) => thrown)) as EngineError;
        expectEqual([error.code, error.outcome], ['invalid-argument', 'unknown'], 'code and outcome');
      }),
  },
  {
    name: 'clearOnce() makes a key new again, but not while its request is running',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const key = randomId(subject.env);
        const clear = (): Promise<boolean> => second!.shared.clearOnce(key);
        expectEqual(await clear(), false, 'clearing an unused key');
        const claim = (await claimOf(first!.shared, key, '', undefined, undefined, '"interrupted"')) as Claim;
        await expectCode(clear, 'in-progress', 'clearing a running request');
        await claim.keep('1');
        expectEqual(await clear(), true, 'clearing a finished request');
        expectEqual(await retryWhileInProgress(subject, () => first!.shared.once(key, () => 2)), 2, 'next result');
      }),
  },
  {
    name: 'a retry after a lost response returns the stored result without repeating the work',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const send = (): Promise<unknown> =>
          client!.shared.once('order 4', async (tx) => {
            const count = await charge(client!, tx, 'account 4');
            if (!isLost) client!.link.set('swallow');
            isLost = true;
            return count;
          });
        let isLost = false;
        const first = await send().catch((error: { code?: string }) => error.code);
        expectThat(
          first === 1 || first === 'unavailable',
          `the first call must return 1 or fail with unavailable, got ${first}`,
        );
        // The server may take a while to notice that the client has disconnected.
        expectEqual(await retryWhileInProgress(subject, send), 1, 'result of the retry');
        expectEqual(await charged(client!, 'account 4'), 1, 'side effects');
      }),
  },
];

export const onceTransactionCases: readonly EngineCase[] = [
  {
    name: 'work in an application transaction is recorded as done only if it commits',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared, transaction } = client!;
        if (transaction === undefined || shared.backend.transactions === undefined) {
          const call = (): Promise<unknown> => shared.once('order 5', () => 1, { tx: {} });
          return expectCode(call, 'unsupported', 'the tx option on a backend without transactions');
        }
        const within = (end: () => void) => async (tx: unknown) => {
          expectEqual(
            await shared.once('order 5', () => charge(client!, tx, 'account 5'), { tx }),
            1,
            'result within the transaction',
          );
          end();
        };
        const rollBack = (): never => {
          throw Object.assign(new Error('enough'), { code: 'enough' });
        };
        await expectCode(() => transaction(within(rollBack)), 'enough', 'error of the rolled-back transaction');
        expectEqual(await charged(client!, 'account 5'), 0, 'side effects after the rollback');
        await transaction(within(() => {}));
        expectEqual(await shared.once('order 5', () => 'again'), 1, 'stored result');
      }),
  },
  {
    name: 'a transaction with an older snapshot does not repeat work that was completed since',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { shared, transaction } = first!;
        if (transaction === undefined || shared.backend.transactions === undefined) return;
        await transaction(async (tx) => {
          await shared.backend.joined!.records(tx).get('customer 6');
          await second!.shared.once('order 6', () => 'done');
          const again = (): never => {
            throw new Error('the work must not run again');
          };
          expectEqual(await shared.once('order 6', again, { tx }), 'done', 'result for the completed key');
          expectEqual(await shared.once('order 7', () => 'new', { tx }), 'new', 'result for a new key');
        });
        expectEqual(await second!.shared.once('order 7', () => 'again'), 'new', 'stored result for the new key');
      }),
  },
  {
    name: 'a transaction with an older snapshot can be guarded by a lock that was acquired since',
    run: (subject) =>
      withClients(subject, 2, async (client, other) => {
        const { shared, transaction } = client!;
        if (transaction === undefined || shared.backend.transactions === undefined) return;
        await transaction(async (tx) => {
          await shared.backend.joined!.records(tx).get('customer 8');
          const held = await shared.lock('new to it').acquire();
          await held.guard(tx);
          await held.release();
          expectEqual(
            await other!.shared.lock('new to it').tryAcquire(),
            undefined,
            'tryAcquire() by another client during the transaction',
          );
        });
        await (await other!.shared.lock('new to it').acquire()).release();
      }),
  },
];

export const expiryCases: readonly EngineCase[] = [
  {
    name: 'a result with keepMs is retained until it expires, and later calls clean it up',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const { records } = shared.backend;
        if (records.expire === undefined)
          return expectCode(() => shared.once('kept', () => 1, { keepMs: 1 }), 'unsupported', 'keepMs');
        expectEqual(await shared.once('kept 1', () => 1, { keepMs: 1 }), 1, 'result with a short keepMs');
        expectEqual(await shared.once('kept 2', () => 2, { keepMs: 3_600_000 }), 2, 'result with a long keepMs');
        await sleep(subject.env, 10);
        for (let i = 0; i < 40; i++) await shared.once(`later ${i}`, () => i, { keepMs: 3_600_000 });
        // Some backends have a minimum TTL of a few seconds.
        const until = subject.env.clock.monotonic() + 2 * subject.ttlMs;
        const isThere = async (): Promise<boolean> => (await records.get('once/kept 1')) !== undefined;
        while (subject.env.clock.monotonic() < until && (await isThere())) await sleep(subject.env, 100);
        expectEqual(await shared.once('kept 1', () => 'anew'), 'anew', 'result for the expired key');
        expectEqual(await shared.once('kept 2', () => 'anew'), 2, 'result for the unexpired key');
      }),
  },
  {
    name: 'a call with keepMs does not receive an expired result, even if no other call has cleaned it up',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        if (shared.backend.records.expire === undefined) return;
        const options = { keepMs: subject.ttlMs };
        let id = '';
        let count = 0;
        const send = (): Promise<number> => shared.once(`token ${id}`, () => ++count, options);
        const begin = (): Promise<unknown> => claimOf(shared, `request ${id}`, 'a', subject.ttlMs, options.keepMs);
        let meanwhile: unknown[] = [];
        // On a slow server the calls can take longer than keepMs, which proves nothing. Then try a longer one.
        for (let attempt = 0; attempt < 3; attempt++) {
          [id, count, options.keepMs] = [randomId(subject.env), 0, subject.ttlMs * 3 ** attempt];
          const began = subject.env.clock.monotonic();
          await ((await begin()) as Claim).keep('reply');
          meanwhile = [await send(), await send(), await begin()];
          if (subject.env.clock.monotonic() - began < options.keepMs) break;
          if (typeof meanwhile[2] === 'object') await (meanwhile[2] as Claim).drop();
        }
        expectEqual(meanwhile, [1, 1, 'reply'], 'results before expiry');
        // Some backends round expiry to seconds and check it only periodically.
        await sleep(subject.env, options.keepMs + subject.ttlMs);
        const claim = (await begin()) as Claim;
        expectEqual(typeof claim, 'object', 'type of the claim after expiry');
        await claim.drop();
        expectEqual([await send(), await send()], [2, 2], 'results after expiry');
      }),
  },
  {
    name: 'a result without keepMs does not inherit the expiry of an earlier result for its key',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const { records } = shared.backend;
        if (records.expire === undefined) return;
        const key = `payment ${randomId(subject.env)}`;
        let count = 0;
        const pay = (options?: { keepMs: number }): Promise<number> => shared.once(key, () => ++count, options);
        await pay({ keepMs: subject.ttlMs });
        const { revision } = (await records.get(`once/${key}`))!;
        await records.put(`once/${key}`, undefined, revision);
        // Simulates a result that is deleted before its expiry is recorded.
        await records.expire(`once/${key}`, subject.ttlMs);
        expectEqual(await pay(), 2, 'result of the second call');
        await sleep(subject.env, 1.5 * subject.ttlMs);
        for (let i = 0; i < 40; i++) await shared.once(`after ${key} ${i}`, () => i, { keepMs: 3_600_000 });
        expectEqual(await pay(), 2, 'second result after the earlier expiry time');
        expectEqual(await pay({ keepMs: 1 }), 2, 'second result for a call that sets keepMs');
      }),
  },
  {
    name: 'a TTL passed to put() applies only if that write succeeds',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { records } = client!.shared.backend;
        const [brief, lasting, value] = [randomId(subject.env), randomId(subject.env), Uint8Array.of(1)];
        const { revision, ttlApplied } = await records.put(brief, value, 0n, undefined, 3_600_000);
        if (ttlApplied === undefined) return;
        await records.put(lasting, value, 0n, undefined, 3_600_000);
        const late = await records.put(lasting, value, 0n, undefined, subject.ttlMs);
        expectEqual(late.stored, false, 'whether the conflicting write was stored');
        const written = await records.put(brief, value, revision, undefined, subject.ttlMs);
        if (written.ttlApplied === undefined) await records.expire?.(brief, subject.ttlMs);
        const isThere = async (key: string): Promise<boolean> =>
          (await records.removeIfOver?.(key)) !== true && (await records.get(key)) !== undefined;
        const until = subject.env.clock.monotonic() + 4 * subject.ttlMs;
        while (subject.env.clock.monotonic() < until && (await isThere(brief))) await sleep(subject.env, 100);
        expectEqual(
          [await isThere(brief), await isThere(lasting)],
          [false, true],
          'existence of the short-lived and the long-lived record',
        );
      }),
  },
  {
    name: 'no concurrent caller receives an expired result',
    run: (subject) =>
      withClients(subject, 2, async (...clients) => {
        if (clients[0]!.shared.backend.records.removeIfOver === undefined) return;
        const key = `report ${randomId(subject.env)}`;
        await clients[0]!.shared.once(key, () => 'old', { keepMs: 1 });
        await sleep(subject.env, 50);
        const work = (): Promise<string> => sleep(subject.env, 100).then(() => 'new');
        const calls = [...clients, ...clients].map(({ shared }) => shared.once(key, work, { keepMs: 3_600_000 }));
        const results = (await Promise.allSettled(calls)).flatMap((end) => ('value' in end ? [end.value] : []));
        expectEqual([...new Set(results)], ['new'], 'distinct results');
      }),
  },
  {
    name: "keepMs may exceed the backend's maximum TTL",
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        if (shared.backend.records.expire === undefined) return;
        const [key, options] = [`deed ${randomId(subject.env)}`, { keepMs: Number.MAX_SAFE_INTEGER }];
        for (const result of [1, 2]) expectEqual(await shared.once(key, () => result, options), 1, 'result');
      }),
  },
];
