import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('who is ready has a number again, and nobody is after the end', () =>
  simulated(async (shared, env, { records }) => {
    const ids = await shared.ids('orders', { ttlMs: 1000 });
    const before = BigInt(ids.next());
    const away = vi.spyOn(records, 'get').mockRejectedValue(new EngineError('unavailable', 'away'));
    await sleep(env, 3000);
    expect(() => ids.next()).toThrow('has lost its worker id');
    await expect(ids.ready({ signal: AbortSignal.abort('enough') })).rejects.toBe('enough');
    void sleep(env, 2000).then(() => away.mockRestore());
    await Promise.all([ids.ready(), ids.ready()]);
    expect(BigInt(ids.next())).toBeGreaterThan(before);
    await ids.close();
    await expect(ids.ready()).rejects.toMatchObject({ code: 'closed' });
  }));

test('a mistake in what the client was given is told, and not waited out', () =>
  simulated(async (shared, _env, { leases }) => {
    leases.acquire = () => Promise.reject(new TypeError('no certificate'));
    await expect(shared.ids('orders')).rejects.toThrow('no certificate');
  }));

test('a number is had though its lease takes several slow round trips', () =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (request) => sleep(env, 4000).then(() => acquire(request));
    const ids = await Promise.race([shared.ids('orders'), sleep(env, 20_000)]);
    expect(ids?.next()).toBeDefined();
  }));
