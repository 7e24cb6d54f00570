import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('work whose answer is no JSON is not done again: who asks later is told that it was done', async () => {
  const shared = memory();
  let charged = 0;
  const charge = (): Promise<bigint> => shared.once('charge 7', () => BigInt(++charged));
  await expect(charge()).rejects.toMatchObject({ code: 'invalid-argument', outcome: 'applied' });
  await expect(charge()).rejects.toMatchObject({
    code: 'refused',
    outcome: 'applied',
    message: expect.stringContaining('charge 7 completed'),
  });
  expect(charged).toBe(1);
});

test('work whose answer is too large for the engine is not done again', async () => {
  const shared = memory();
  const { records } = shared.backend;
  const { put } = records;
  records.put = async (key, value, ...rest) => {
    if (value!.length > 1000) throw new EngineError('refused', 'request is too large', { reason: 'too-large' });
    return put.call(records, key, value, ...rest);
  };
  let charged = 0;
  const charge = (): Promise<string> => shared.once('charge 7', () => `${++charged}`.repeat(1000));
  await expect(charge()).rejects.toMatchObject({ message: 'request is too large', outcome: 'applied' });
  await expect(charge()).rejects.toMatchObject({ code: 'refused', outcome: 'applied' });
  expect(charged).toBe(1);
});

test('work whose lease the engine has ended meanwhile is not done again', async () => {
  const shared = memory();
  const { leases } = shared.backend;
  const acquire = vi.spyOn(leases, 'acquire');
  let charged = 0;
  const charge = (): Promise<number> =>
    shared.once('charge 7', async () => {
      const { name, attempt } = acquire.mock.lastCall![0];
      await leases.release(name, attempt);
      return ++charged;
    });
  expect([await charge(), await charge()]).toEqual([1, 1]);
});

test('work whose answer the engine was away for is not done again: not here, nor elsewhere once it has been told', async () => {
  const shared = memory();
  const { records, leases } = shared.backend;
  const away = () => Promise.reject(new EngineError('unavailable', 'away'));
  const broken = [
    vi.spyOn(records, 'put').mockImplementation(away),
    vi.spyOn(leases, 'renew').mockImplementation(away),
  ];
  let charged = 0;
  const charge = (): Promise<number> => shared.once('charge 7', () => ++charged, { ttlMs: 200 });
  await expect(charge()).rejects.toMatchObject({ code: 'unavailable', outcome: 'applied' });
  await expect(charge()).rejects.toMatchObject({ code: 'in-progress' });
  for (const each of broken) each.mockRestore();
  await vi.waitFor(async () => expect(await records.get('once/charge 7')).toBeDefined(), 20_000);
  expect([await charge(), charged]).toEqual([1, 1]);
});

test('work that goes on here is not begun again here, though its lease is over', async () => {
  const shared = memory();
  const { leases } = shared.backend;
  vi.spyOn(leases, 'renew').mockResolvedValue(false);
  let end = (_answer: number): void => {};
  const work = new Promise<number>((resolve) => (end = resolve));
  const first = shared.once('charge 7', () => work, { ttlMs: 50 });
  await vi.waitFor(() => expect(leases.renew).toHaveBeenCalled(), 20_000);
  await vi.waitFor(async () => expect(await shared.locks()).toEqual([]), 20_000);
  await expect(shared.once('charge 7', () => 2)).rejects.toMatchObject({ code: 'in-progress' });
  end(1);
  expect([await first, await shared.once('charge 7', () => 2)]).toEqual([1, 1]);
});

test('an answer whose keepMs ends while it is written again is not taken for that of another', () =>
  simulated(async (shared, _env, { records }) => {
    records.put = async () => ({ stored: false, revision: 1n });
    expect(await shared.once('k', () => 1, { keepMs: 1 })).toBe(1);
  }));

test('who asks again without a pause lets the work end', async () => {
  const shared = memory();
  const ask = () => shared.once('k', () => new Promise((resolve) => setTimeout(resolve, 1, 'done')));
  const first = ask();
  let answer: unknown;
  for (let i = 0; i < 100_000 && answer === undefined; i++) answer = await ask().catch(() => {});
  expect([answer, await first]).toEqual(['done', 'done']);
});
