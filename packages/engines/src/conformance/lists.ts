/** What people see who look at an engine from outside. */

import type { OutboxEngine } from '../outbox/outbox-store.ts';
import { pause } from '../world.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, withClients } from './subject.ts';

const NAMES = ['lists/%*[a]', 'lists/a', 'lists/a/b', 'lists/\u00fc\u{1f388}'];

export const listCases: readonly EngineCase[] = [
  {
    name: 'an outbox is listed with how much waits in it',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared, transaction } = client!;
        if ((shared.backend as OutboxEngine<unknown>).outboxes === undefined)
          return expectCode(() => shared.outboxes(), 'unsupported', 'a list of outboxes');
        const send = (tx: unknown): Promise<void> =>
          shared.outbox('listed').send(tx, { key: 'a', body: 1 }, { key: 'b', body: 2 });
        await (transaction?.call(client, send) ?? send(undefined));
        const found = (await shared.outboxes()).find(({ name }) => name === 'listed');
        expectEqual([found?.waiting, found?.parked], [2, 0], 'what waits, and what was parked');
      }),
  },
  {
    name: 'what is held is listed by its name, and no longer once it is free',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { ttlMs, env } = subject;
        const held = [];
        for (const name of NAMES) held.push(await first!.shared.lock(name, { ttlMs }).acquire());
        const locks = await second!.shared.locks('lists/');
        const seen = locks.map(({ name, token }) => [name, token]).sort();
        expectEqual(seen, held.map(({ name, token }) => [name, token]).sort(), 'what is held');
        for (const { since, leftMs = 0 } of locks) {
          expectThat(leftMs <= ttlMs, 'no lease lasts longer than it was given for');
          // Clocks of machines differ, and one case sets that of the server wrong.
          expectThat(since === undefined || since.getTime() > 0, 'since when is a time');
        }
        expectEqual((await second!.shared.locks('lists/%*[')).length, 1, 'names that begin with signs of patterns');
        await held[1]!.release();
        await pause(env, 1);
        expectEqual(
          (await second!.shared.locks('lists/a')).map(({ name }) => name),
          ['lists/a/b'],
          'what is left',
        );
        for (const each of held) await each.release();
      }),
  },
  {
    name: 'a saga that is under way is listed with its step, and one that has ended is not',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        let reach = (): void => {};
        let go = (): void => {};
        const reached = new Promise<void>((resolve) => {
          reach = resolve;
        });
        const going = new Promise<void>((resolve) => {
          go = resolve;
        });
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
        expectEqual(shown, [['7', 'running', 'pay']], 'what is under way');
        for (const name of ['list', 'lists-2'])
          await first!.shared.sagas(name, [{ name: 'end', run() {} }]).run('7', {});
        const names = (await second!.shared.openSagas()).map(({ name }) => name);
        expectEqual(
          names.filter((name) => name.startsWith('list')),
          ['lists'],
          'what is under way, of any name',
        );
        go();
        await end;
        expectEqual(await second!.shared.openSagas('lists'), [], 'what is under way at the end');
      }),
  },
];
