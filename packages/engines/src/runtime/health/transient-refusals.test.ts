import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { refusal as fromConsul } from '../../backends/consul/client.ts';
import { translateError as fromMysql } from '../../backends/mysql/errors.ts';
import { translateError as fromPostgres } from '../../backends/postgres/errors.ts';
import { translated as fromRedis } from '../../backends/redis/client.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../async/time.ts';
import { EngineError } from '../errors/engine-error.ts';
import { TransientRefusals } from './transient-refusals.ts';

test.each([
  [fromConsul({ status: 403, text: 'Permission denied' } as never), 1],
  [fromMysql({ message: 'something new', errno: 4999, sqlState: 'HY000' }, []), 1],
  [fromPostgres({ message: 'something new', code: 'XX000' }), 1],
  [fromRedis(new Error('ERR upstream is changing')), 1],
  [fromMysql({ message: 'before the handshake', errno: 4998, sqlState: '' }, []), 1],
  [fromMysql({ message: 'expired', errno: 1820, sqlState: 'HY000' }, []), 0],
  [fromRedis({ name: 'ClientClosedError', message: 'The client is closed' }), 1],
  [fromMysql({ message: 'wrong syntax', errno: 1064, sqlState: '42000' }, []), 0],
])('"%s" ends a previously working election after %i minutes', (refusal, minutes) =>
  simulated(async (_shared, env, engine) => {
    using _quiet = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    const elect = () => shared.election('leader').run(() => 'led');
    const { message, reason } = refusal;
    const acquire = vi.spyOn(engine.leases, 'acquire').mockRejectedValueOnce(refusal);
    await expect(elect()).rejects.toBe(refusal);
    await elect();
    acquire.mockRejectedValue(refusal);
    const since = env.clock.monotonic();
    // The outcome of the reclassified requests is unknown.
    const outcome = minutes > 0 ? 'unknown' : 'not-applied';
    const error = await elect().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'refused', retryable: false, message, reason, outcome });
    expect((error as Error).cause).toBe(refusal.cause);
    expect(Math.floor((env.clock.monotonic() - since) / 60_000)).toBe(minutes);
  }),
);

test.each([fromMysql({ message: 'denied', errno: 1142, sqlState: '42000' }, []), fromRedis(new Error('NOPERM'))])(
  '"%s" rejects a lock immediately, and delays an election until the permission is granted',
  (denial) =>
    simulated(async (_shared, env, engine) => {
      const warnings: string[] = [];
      const shared = new Coordinator(engine, env, undefined, { onWarning: ({ message }) => warnings.push(message) });
      await shared.lock('report').run(() => {});
      const acquire = vi.spyOn(engine.leases, 'acquire').mockRejectedValue(denial);
      await expect(shared.lock('report').run(() => {})).rejects.toBe(denial);
      const elected = shared.election('leader').run(() => 'led');
      await sleep(env, 150_000);
      expect(warnings.filter((each) => each.includes('election leader is waiting for a permission'))).toHaveLength(3);
      acquire.mockRestore();
      expect(await elected).toBe('led');
    }),
);

test('the minute restarts after an outage, and after a period without requests', () => {
  const refusals = new TransientRefusals();
  const request = { port: 'leases', method: 'acquire', subject: 'x' } as const;
  const [refused, away] = [
    new EngineError('refused', 'odd', { reason: 'possibly-transient' }),
    new EngineError('unavailable', 'away'),
  ];
  const codeAt = (seconds: number, error = refused) => Object(refusals.classify(request, error, seconds * 1000)).code;
  refusals.succeeded(request);
  expect([codeAt(0), codeAt(40), codeAt(50, away), codeAt(80), codeAt(900), codeAt(940)]).not.toContain('refused');
  expect(codeAt(980)).toBe('refused');
});
