/** Work that is done once, and whose answer everybody gets. */
import type { Claim } from '../once/claims.ts';
import type { RecordStore } from '../ports.ts';
import { drawId, pause } from '../world.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, withClients } from './subject.ts';

/** An effect in the same store, and in the same transaction where there is one. Gives how often it is there now. */
async function charge({ shared }: EngineClient, tx: unknown, account: string): Promise<number> {
  const { joined, records } = shared.backend;
  const within: RecordStore = joined === undefined ? records : joined.records(tx);
  const present = await within.get(account);
  const count = (present?.value[0] ?? 0) + 1;
  await within.put(account, Uint8Array.of(count), present?.revision ?? 0n);
  return count;
}

const charged = async ({ shared }: EngineClient, account: string): Promise<number> =>
  (await shared.backend.records.get(account))?.value[0] ?? 0;

/** Asks again for as long as the work is in progress. */
async function answered({ env }: EngineSubject, ask: () => Promise<unknown>): Promise<unknown> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      expectEqual((error as { code?: string }).code ?? String(error), 'in-progress', 'the only rejection');
      await pause(env, 20);
    }
  }
}

export const onceCases: readonly EngineCase[] = [
  {
    name: 'what is asked for twenty times at once is done once, and all get its answer in the end',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const ask = (client: EngineClient): Promise<unknown> =>
          answered(subject, () =>
            client.shared.once('order 1', async (tx) => ({ n: await charge(client, tx, 'account 1') })),
          );
        const answers = await Promise.all(Array.from({ length: 20 }, (_, i) => ask(i % 2 === 0 ? first! : second!)));
        expectEqual(answers, Array(20).fill({ n: 1 }), 'the answers');
        expectEqual(await charged(first!, 'account 1'), 1, 'effects');
      }),
  },
  {
    name: 'while work is in progress, and for another body under its key, the codes say so',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const never = (): never => expectThat(false, 'this must not be done') as never;
        const answer = await first!.shared.once(
          'order 2',
          async () => {
            await expectCode(() => second!.shared.once('order 2', never, { body: 'a' }), 'in-progress', 'meanwhile');
            return 'done';
          },
          { body: 'a' },
        );
        expectEqual(answer, 'done', 'the first answer');
        expectEqual(await second!.shared.once('order 2', never, { body: 'a' }), 'done', 'the second answer');
        await expectCode(() => second!.shared.once('order 2', never, { body: 'b' }), 'mismatch', 'another body');
      }),
  },
  {
    name: 'work that fails keeps nothing, and is done by the next one',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const fail = async (tx: unknown): Promise<never> => {
          if (first!.shared.backend.joined !== undefined) await charge(first!, tx, 'account 3');
          throw Object.assign(new Error('no money'), { code: 'no money' });
        };
        await expectCode(() => first!.shared.once('order 3', fail), 'no money', 'the first');
        await second!.shared.once('order 3', (tx) => charge(second!, tx, 'account 3'));
        expectEqual(await charged(first!, 'account 3'), 1, 'effects');
        expectEqual(await first!.shared.once('order 3', fail), 1, 'the answer from then on');
      }),
  },
  {
    name: 'an answer that is lost on the way is found by whoever asks again, and the work is there once',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const ask = (): Promise<unknown> =>
          client!.shared.once('order 4', async (tx) => {
            const count = await charge(client!, tx, 'account 4');
            if (!isLost) client!.link.set('swallow');
            isLost = true;
            return count;
          });
        let isLost = false;
        const first = await ask().catch((error: { code?: string }) => error.code);
        expectThat(first === 1 || first === 'unavailable', `the first is told ${first}`);
        // A server may learn late that its client has gone.
        expectEqual(await answered(subject, ask), 1, 'the second answer');
        expectEqual(await charged(client!, 'account 4'), 1, 'effects');
      }),
  },
  {
    name: 'in a transaction of the application, work counts as done when that commits, and only then',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared, transaction } = client!;
        if (transaction === undefined) {
          const call = (): Promise<unknown> => shared.once('order 5', () => 1, { tx: {} });
          return expectCode(call, 'unsupported', 'a transaction of another store');
        }
        const within = (end: () => void) => async (tx: unknown) => {
          expectEqual(await shared.once('order 5', () => charge(client!, tx, 'account 5'), { tx }), 1, 'the answer');
          end();
        };
        const rollBack = (): never => {
          throw Object.assign(new Error('enough'), { code: 'enough' });
        };
        await expectCode(() => transaction(within(rollBack)), 'enough', 'the transaction');
        expectEqual(await charged(client!, 'account 5'), 0, 'effects after the rollback');
        await transaction(within(() => {}));
        expectEqual(await shared.once('order 5', () => 'again'), 1, 'the answer from then on');
      }),
  },
  {
    name: 'in a transaction that has looked at something before, work that was done meanwhile is not done again',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { shared, transaction } = first!;
        if (transaction === undefined) return;
        await transaction(async (tx) => {
          await shared.backend.joined!.records(tx).get('customer 6');
          await second!.shared.once('order 6', () => 'done');
          const again = (): never => {
            throw new Error('done again');
          };
          expectEqual(await shared.once('order 6', again, { tx }), 'done', 'the answer');
          expectEqual(await shared.once('order 7', () => 'new', { tx }), 'new', 'the answer to another');
        });
        expectEqual(await second!.shared.once('order 7', () => 'again'), 'new', 'the other answer from then on');
      }),
  },
  {
    name: 'in a transaction that has looked at something before, a lock that was taken meanwhile guards it',
    run: (subject) =>
      withClients(subject, 2, async (client, other) => {
        const { shared, transaction } = client!;
        if (transaction === undefined) return;
        await transaction(async (tx) => {
          await shared.backend.joined!.records(tx).get('customer 8');
          const held = await shared.lock('new to it').acquire();
          await held.guard(tx);
          await held.release();
          expectEqual(await other!.shared.lock('new to it').tryAcquire(), undefined, 'who else gets it');
        });
        await (await other!.shared.lock('new to it').acquire()).release();
      }),
  },
  {
    name: 'an answer that is kept for a time is there until then, and is gone when others have come after it',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const { records } = shared.backend;
        if (records.expire === undefined)
          return expectCode(() => shared.once('kept', () => 1, { keepMs: 1 }), 'unsupported', 'keepMs');
        expectEqual(await shared.once('kept 1', () => 1, { keepMs: 1 }), 1, 'the answer');
        expectEqual(await shared.once('kept 2', () => 2, { keepMs: 3_600_000 }), 2, 'another answer');
        await pause(subject.env, 10);
        for (let i = 0; i < 40; i++) await shared.once(`later ${i}`, () => i, { keepMs: 3_600_000 });
        // Some engines keep nothing for less than seconds.
        const until = subject.env.clock.monotonic() + 2 * subject.ttlMs;
        const isThere = async (): Promise<boolean> => (await records.get('once/kept 1')) !== undefined;
        while (subject.env.clock.monotonic() < until && (await isThere())) await pause(subject.env, 100);
        expectEqual(await shared.once('kept 1', () => 'anew'), 'anew', 'the answer afterwards');
        expectEqual(await shared.once('kept 2', () => 'anew'), 2, 'the other answer afterwards');
      }),
  },
  {
    name: 'an answer that is kept for a time is not given after that to who says so again, though no other is kept',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        if (shared.backend.records.expire === undefined) return;
        const options = { keepMs: subject.ttlMs };
        let id = '';
        let count = 0;
        const ask = (): Promise<number> => shared.once(`token ${id}`, () => ++count, options);
        const begin = (): Promise<unknown> => shared.claim(`request ${id}`, 'a', subject.ttlMs, options.keepMs);
        let meanwhile: unknown[] = [];
        // Calls that outlast keepMs, on a slow server, prove nothing.
        for (let attempt = 0; attempt < 3; attempt++) {
          [id, count] = [drawId(subject.env), 0];
          const began = subject.env.clock.monotonic();
          await ((await begin()) as Claim).keep('reply');
          meanwhile = [await ask(), await ask(), await begin()];
          if (subject.env.clock.monotonic() - began < options.keepMs) break;
          if (typeof meanwhile[2] === 'object') await (meanwhile[2] as Claim).drop();
        }
        expectEqual(meanwhile, [1, 1, 'reply'], 'the answers meanwhile');
        // Some engines count in seconds, and look once in a while.
        await pause(subject.env, 2 * subject.ttlMs);
        const claim = (await begin()) as Claim;
        expectEqual(typeof claim, 'object', 'what a request is told afterwards');
        await claim.drop();
        expectEqual([await ask(), await ask()], [2, 2], 'the answers afterwards');
      }),
  },
  {
    name: 'an answer that is kept for ever outlives the end of one that the key had before',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const { records } = shared.backend;
        if (records.expire === undefined) return;
        const key = `payment ${drawId(subject.env)}`;
        let count = 0;
        const pay = (options?: { keepMs: number }): Promise<number> => shared.once(key, () => ++count, options);
        await pay({ keepMs: subject.ttlMs });
        const { revision } = (await records.get(`once/${key}`))!;
        await records.put(`once/${key}`, undefined, revision);
        // As when the answer is removed before its end is noted.
        await records.expire(`once/${key}`, subject.ttlMs);
        expectEqual(await pay(), 2, 'the second answer');
        await pause(subject.env, 1.5 * subject.ttlMs);
        for (let i = 0; i < 40; i++) await shared.once(`after ${key} ${i}`, () => i, { keepMs: 3_600_000 });
        expectEqual(await pay(), 2, 'the second answer afterwards');
        expectEqual(await pay({ keepMs: 1 }), 2, 'the same for who would keep it for a time');
      }),
  },
  {
    name: 'an end that is written with a record is that of this write, and of none that fails',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { records } = client!.shared.backend;
        const [brief, lasting, value] = [drawId(subject.env), drawId(subject.env), Uint8Array.of(1)];
        const { revision, ttlApplied } = await records.put(brief, value, 0n, undefined, 3_600_000);
        if (ttlApplied === undefined) return;
        await records.put(lasting, value, 0n, undefined, 3_600_000);
        const late = await records.put(lasting, value, 0n, undefined, subject.ttlMs);
        expectEqual(late.stored, false, 'the answer to a write that comes late');
        const written = await records.put(brief, value, revision, undefined, subject.ttlMs);
        if (written.ttlApplied === undefined) await records.expire?.(brief, subject.ttlMs);
        const isThere = async (key: string): Promise<boolean> =>
          (await records.removeIfOver?.(key)) !== true && (await records.get(key)) !== undefined;
        const until = subject.env.clock.monotonic() + 4 * subject.ttlMs;
        while (subject.env.clock.monotonic() < until && (await isThere(brief))) await pause(subject.env, 100);
        expectEqual([await isThere(brief), await isThere(lasting)], [false, true], 'which of the two are there');
      }),
  },
  {
    name: 'of several who come together when the time of an answer is up, none gets it',
    run: (subject) =>
      withClients(subject, 2, async (...clients) => {
        if (clients[0]!.shared.backend.records.removeIfOver === undefined) return;
        const key = `report ${drawId(subject.env)}`;
        await clients[0]!.shared.once(key, () => 'old', { keepMs: 1 });
        await pause(subject.env, 50);
        const work = (): Promise<string> => pause(subject.env, 100).then(() => 'new');
        const calls = [...clients, ...clients].map(({ shared }) => shared.once(key, work, { keepMs: 3_600_000 }));
        const answers = (await Promise.allSettled(calls)).flatMap((end) => ('value' in end ? [end.value] : []));
        expectEqual([...new Set(answers)], ['new'], 'the answers');
      }),
  },
  {
    name: 'an answer can be kept for longer than the engine counts',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        if (shared.backend.records.expire === undefined) return;
        const [key, options] = [`deed ${drawId(subject.env)}`, { keepMs: Number.MAX_SAFE_INTEGER }];
        for (const answer of [1, 2]) expectEqual(await shared.once(key, () => answer, options), 1, 'the answer');
      }),
  },
];
