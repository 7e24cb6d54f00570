/** Cases for sagas. */

import type { SagaResult } from '../../features/saga/results.ts';
import type { Step } from '../../features/saga/steps.ts';
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual } from '../expect.ts';
import { type EngineCase, type EngineClient, withClients } from '../subject.ts';

const shown = (end: SagaResult<unknown>): unknown => (end.kind === 'completed' ? [...end.results] : end.kind);

/** Adds to a counter in the backend, within the transaction if there is one. Returns the new value. */
async function add({ shared }: EngineClient, tx: unknown, account: string, amount: number): Promise<number> {
  const { joined, transactions, records } = shared.backend;
  const within = transactions === undefined ? records : joined!.records(tx);
  const present = await within.get(account);
  const sum = (present?.value[0] ?? 0) + amount;
  await within.put(account, Uint8Array.of(sum), present?.revision ?? 0n);
  return sum;
}

export const sagaCases: readonly EngineCase[] = [
  {
    name: 'a saga completes once or compensates in reverse order, and all callers receive its result',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const log: string[] = [];
        const stepsOf = (client: EngineClient): Step<unknown, string>[] => [
          {
            name: 'take',
            run: (_scope, { once }) => once((tx) => add(client, tx, 'saga stock', 1)),
            compensate: async (_scope, { once }) => {
              log.push('untake');
              await once((tx) => add(client, tx, 'saga stock', -1));
            },
          },
          { name: 'note', run: () => void log.push('note'), compensate: () => void log.push('unnote') },
          {
            name: 'pay',
            run({ input }) {
              if (input === 'poor') throw Object.assign(new Error('no'), { retryable: false, outcome: 'not-applied' });
              return input;
            },
          },
        ];
        const [here, there] = [first!, second!].map((client) => client.shared.sagas('orders', stepsOf(client)));
        const completed = [
          ['take', 1],
          ['note', null],
          ['pay', 'rich'],
        ];
        const ends = await Promise.all([here!.run('1', 'rich'), there!.run('1', 'rich')]);
        ends.push(await there!.run('1', 'rich'));
        expectEqual(await there!.run('1', 'poor').catch(({ code }) => code), 'mismatch', 'result for another input');
        expectEqual(
          ends.map(shown).map((end) => JSON.stringify(end)),
          Array(3).fill(JSON.stringify(completed)),
          'results of the first saga',
        );
        expectEqual(log.splice(0), ['note'], 'steps of the first saga');
        expectEqual(shown(await there!.run('2', 'poor')), 'compensated', 'result of the second saga');
        expectEqual(log, ['note', 'unnote', 'untake'], 'steps and compensations of the second saga');
        expectEqual((await first!.shared.backend.records.get('saga stock'))?.value[0], 1, 'stock taken by both sagas');
        expectEqual(await first!.shared.backend.records.list('saga/orders/open/'), [], 'open saga records');
        await Promise.all([first!, second!].map(({ shared }) => shared.close()));
      }),
  },
  {
    name: 'another process resumes the saga of an unreachable one, whose late writes have no effect',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        let isCut = false;
        const stepsOf = (client: EngineClient): Step<unknown, number>[] => [
          {
            name: 'pay',
            async run(_scope, { once }) {
              if (client === first && !isCut) {
                isCut = true;
                client.link.set('hold');
                await sleep(subject.env, 2 * subject.ttlMs);
                client.link.set('pass');
              }
              return once((tx) => add(client, tx, 'saga account', 1));
            },
          },
        ];
        const options = { ttlMs: subject.ttlMs };
        const [here, there] = [first!, second!].map((client) => client.shared.sagas('cut', stepsOf(client), options));
        const recovering = there!.recover({ pollMs: subject.ttlMs / 4 });
        const ends = await Promise.all([here!.run('1', 0), there!.run('1', 0)]);
        expectEqual(ends.map(shown), Array(2).fill([['pay', 1]]), 'results');
        expectEqual((await second!.shared.backend.records.get('saga account'))?.value[0], 1, 'number of payments');
        await Promise.all([first!, second!].map(({ shared }) => shared.close()));
        await recovering;
      }),
  },
  {
    name: 'a process without the steps can retry a stuck saga, and recover() continues it',
    run: (subject) =>
      withClients(subject, 2, async (worker, operator) => {
        let attempts = 0;
        const send = (): unknown => (++attempts === 1 ? Promise.reject(new Error('down')) : 'sent');
        const steps = [{ name: 'send', run: send, attemptsMax: 1 }];
        const sagas = worker!.shared.sagas('operated', steps, { ttlMs: subject.ttlMs });
        expectEqual(shown(await sagas.run('1', 0)), 'stuck', 'first result');
        const recovering = sagas.recover({ pollMs: subject.ttlMs / 4 });
        expectEqual(await operator!.shared.admin.retrySaga('operated', '1'), true, 'result of retrySaga');
        expectEqual(shown(await sagas.run('1', 0)), [['send', 'sent']], 'result after the retry');
        expectEqual(attempts, 2, 'attempts');
        await worker!.shared.close();
        await recovering;
      }),
  },
];
