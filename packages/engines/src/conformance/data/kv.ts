/** Cases for `shared.kv()`. The store behind it has a suite of its own in `@quorate/cluster/kv/testing`. */
import { fieldOf } from '@quorate/patterns/base';
import { randomId } from '../../runtime/random-id.ts';
import { expectEqual } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';

export const kvCases: readonly EngineCase[] = [
  {
    name: 'key-value transactions of two clients lose no update',
    run: (subject) =>
      withClients(subject, 2, async (...clients) => {
        const { shared } = clients[0]!;
        try {
          shared.kv();
        } catch (error) {
          // A Quorate cluster has the capability, but not in combination with a `prefix`.
          return expectEqual(fieldOf(error, 'code'), 'unsupported', 'the refusal of kv()');
        }
        const key = [`counter ${randomId(subject.env)}`];
        const increments = [...clients, ...clients].map((client) =>
          client.shared.kv().transaction(async (tx) => {
            const { value } = await tx.get<number>(key);
            tx.set(key, (value ?? 0) + 1);
          }),
        );
        await Promise.all(increments);
        expectEqual((await shared.kv().get(key)).value, 4, 'the counter');
      }),
  },
];
