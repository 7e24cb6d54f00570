import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { claimOf } from '../../conformance/coordination/request-claim.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Claim } from './claims.ts';

test.each([undefined, 'interrupted'])(
  'retries of results that wait in a long queue do not keep lengthening it: %s',
  (unfinished) =>
    simulated(async (shared, env, { records }) => {
      const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
      const claim = (key: string) => claimOf(shared, key, 'f', undefined, undefined, unfinished);
      const claims = (await Promise.all(keys.map(claim))) as Claim[];
      const put = records.put.bind(records);
      let [queue, writes] = [Promise.resolve(), 0];
      records.put = (...given) => {
        writes += 1;
        queue = queue.then(() => sleep(env, 40));
        return queue.then(() => put(...given));
      };
      await Promise.allSettled(claims.map((each) => each.keep('paid')));
      await sleep(env, 60_000);
      expect(writes).toBeLessThan(700);
      expect(new Set(await Promise.all(keys.map(claim)))).toEqual(new Set(['paid']));
    }),
);

test('results that the backend never accepts do not block the retries of another', () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    let failures = 0;
    records.put = async (key, ...rest) => {
      if (key !== 'once/good') await new Promise(() => {});
      if (++failures === 1) throw new EngineError('unavailable', 'unreachable');
      return put(key, ...rest);
    };
    for (let i = 0; i < 70; i++) shared.once(`silent ${i}`, () => 1).catch(() => {});
    await sleep(env, 6000);
    await Promise.allSettled([shared.once('good', () => 1), sleep(env, 20_000)]);
    expect(await records.get('once/good')).toBeDefined();
    records.put = put;
  }));

test('a result that is never stored causes a warning', () =>
  simulated(async (_shared, env, backend) => {
    const onWarning = vi.fn();
    const shared = new Coordinator(backend, env, undefined, { onWarning });
    backend.records.put = () => Promise.reject(new EngineError('unavailable', 'the disk is full'));
    await expect(shared.once('charge 7', () => 1)).rejects.toMatchObject({ outcome: 'applied' });
    await shared.close();
    await sleep(env, 5000);
    const message = expect.stringContaining('once/charge 7 was never stored');
    expect(onWarning).toHaveBeenCalledWith(expect.objectContaining({ code: 'QUORATE_IDEMPOTENCY', message }));
  }));
