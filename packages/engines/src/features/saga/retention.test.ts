import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const OPTIONS = { keepMs: 10_000 };

test.each(['has no expiry', 'fails to set an expiry', 'refuses the results as too large'])(
  'recover() deletes everything of a finished saga after keepMs if the backend %s',
  (fault) =>
    simulated(async (shared, env, { records, logs }) => {
      const put = records.put.bind(records);
      if (fault === 'has no expiry') Object.assign(records, { expire: undefined });
      else if (fault.startsWith('fails')) records.expire = () => Promise.reject(new EngineError('refused', 'no'));
      else
        records.put = async (key, value, ...rest) => {
          if ((value?.length ?? 0) > 500) throw new EngineError('refused', 'no', { reason: 'too-large' });
          return put(key, value, ...rest);
        };
      const pay = vi.fn();
      const sagas = shared.sagas(
        'orders',
        [{ name: 'pay', run: (_scope, { once }) => once(pay).then(() => 'x'.repeat(1000)) }],
        OPTIONS,
      );
      void sagas.recover();
      await sleep(env, 5000);
      const result = await sagas.run('a/1', {});
      await sleep(env, 9000);
      expect([await sagas.run('a/1', {}), pay.mock.calls.length]).toEqual([result, 1]);
      await sleep(env, 12_000);
      expect([await records.list(''), await logs.read('saga/orders/log/a/1', 0n, 1)]).toEqual([[], []]);
      await sagas.run('a/1', {});
      expect(pay).toHaveBeenCalledTimes(2);
      await shared.close();
    }),
);

test('an expiry record of format 1 does not delete a later saga with the same id', () =>
  simulated(async (shared, env, { records }) => {
    const stored = '{"version":1,"onceKeys":[],"by":"0123456789abcdef01234567","revision":"999999"}';
    await records.put('saga/orders/expiry/1000/1', new TextEncoder().encode(stored), 0n);
    const sagas = shared.sagas('orders', [{ name: 'pay', run: () => {} }]);
    await sagas.run('1', {});
    void sagas.recover();
    await sleep(env, 61_000);
    expect((await records.list('')).map(({ key }) => key)).toEqual(['saga/orders/ended/1']);
    await shared.close();
  }));
