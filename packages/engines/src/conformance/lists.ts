/** Cases for the listings of locks, outboxes and sagas. */

import { sleep } from '../runtime/async/time.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, withClients } from './subject.ts';

const NAMES = ['lists/%*[a]', 'lists/a', 'lists/a/b', 'lists/\u00fc\u{1f388}'];

export const listCases: readonly EngineCase[] = [
  {
    name: 'an outbox is listed with its number of pending messages',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared, transaction } = client!;
        if (shared.backend.outboxes === undefined)
          return expectCode(() => shared.outboxes(), 'unsupported', 'outboxes() on a backend without outboxes');
        const send = (tx: unknown): Promise<void> =>
          shared.outbox('listed').send(tx, { key: 'a', body: 1 }, { key: 'b', body: 2 });
        await (transaction?.call(client, send) ?? send(undefined));
        const found = (await shared.outboxes()).find(({ name }) => name === 'listed');
        expectEqual([found?.waiting, found?.parked], [2, 0], 'numbers of pending and dead-lettered messages');
      }),
  },
  {
    name: 'a lock is listed while it is held, and not after its release',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { ttlMs, env } = subject;
        const held = [];
        for (const name of NAMES) held.push(await first!.shared.lock(name, { ttlMs }).acquire());
        const locks = await second!.shared.locks('lists/');
        const seen = locks.map(({ name, token }) => [name, token]).sort();
        expectEqual(seen, held.map(({ name, token }) => [name, token]).sort(), 'listed names and tokens');
        for (const { since, leftMs = 0 } of locks) {
          expectThat(leftMs <= ttlMs, 'leftMs must not exceed the TTL');
          // The exact time cannot be checked: clocks differ between machines, and one case skews the server's clock.
          expectThat(since === undefined || since.getTime() > 0, 'since must be a valid date');
        }
        expectEqual(
          (await second!.shared.locks('lists/%*[')).length,
          1,
          'locks matching a prefix that contains wildcard characters',
        );
        await held[1]!.release();
        await sleep(env, 1);
        expectEqual(
          (await second!.shared.locks('lists/a')).map(({ name }) => name),
          ['lists/a/b'],
          'locks listed after the release',
        );
        for (const each of held) await each.release();
      }),
  },
  {
    name: 'a running saga is listed with its current step, and a finished saga is not listed',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { promise: reached, resolve: reach } = Promise.withResolvers<void>();
        const { promise: going, resolve: go } = Promise.withResolvers<void>();
        const pay = (): Promise<void> => {
          reach();
          return going;
        };
        const sagas = first!.shared.sagas('lists', [
          { name: 'reserve', run: () => {}, compensate: () => {} },
          { name: 'pay', run: pay },
        ]);
        const end = sagas.run('7', {});
        await reached;
        const shown = (await second!.shared.openSagas('lists')).map(({ id, state, step }) => [id, state, step]);
        expectEqual(shown, [['7', 'running', 'pay']], 'open sagas of one name');
        for (const name of ['list', 'lists-2'])
          await first!.shared.sagas(name, [{ name: 'end', run() {} }]).run('7', {});
        const names = (await second!.shared.openSagas()).map(({ name }) => name);
        expectEqual(
          names.filter((name) => name.startsWith('list')),
          ['lists'],
          'open sagas of all names',
        );
        go();
        await end;
        expectEqual(await second!.shared.openSagas('lists'), [], 'open sagas after completion');
      }),
  },
];
