import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

test.each(['completed', 'compensated', 'stuck'])(
  'a saga refuses another input while it runs, and when it is %s',
  (kind) =>
    simulated(async (shared, env, backend) => {
      const errors = {
        compensated: new SagaRefusal('no'),
        stuck: Object.assign(new Error('no'), { retryable: false }),
      };
      const run = async (): Promise<void> => {
        await sleep(env, 5000);
        if (kind in errors) throw errors[kind as keyof typeof errors];
      };
      const [sagas, other] = [shared, new Coordinator(backend, env)].map((each) =>
        each.sagas('pay', [{ name: 'a', run }]),
      );
      const expectRefusals = async (): Promise<void> => {
        for (const each of [sagas!, other!])
          await expect(each.run('1', { to: 'bob', amount: 500 })).rejects.toMatchObject({
            code: 'mismatch',
            outcome: 'not-applied',
          });
      };
      const first = sagas!.run('1', { to: 'ann', amount: 20 });
      const startedAt = env.clock.monotonic();
      await expectRefusals();
      expect(env.clock.monotonic() - startedAt).toBeLessThan(5000);
      expect((await first).kind).toBe(kind);
      await expectRefusals();
      expect(await other!.run('1', { amount: 20, to: 'ann' })).toEqual(await first);
    }),
);
