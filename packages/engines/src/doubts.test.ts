import { expect, test, vi } from 'vitest';
import { Coordinator } from './coordinator.ts';
import { Doubts } from './doubts.ts';
import { EngineError } from './engine-error.ts';
import { simulated } from './simulated.fixture.ts';

test.each([
  ['Consul: Permission denied', {}, 1],
  ['MySQL: something new (4999)', { sqlState: 'HY000' }, 1],
  ['PostgreSQL: something new (XX000)', {}, 1],
  ['Redis: ERR upstream is changing', {}, 1],
  ['MySQL: denied (1142)', { sqlState: '42000' }, 0],
  ['MySQL: before the handshake (4998)', { sqlState: '' }, 1],
  ['MySQL: expired (1820)', { sqlState: 'HY000', errno: 1820 }, 0],
  ['Redis: The client is closed: call connect() on it first', {}, 1],
  ['Redis: NOPERM', {}, 0],
])('"%s" with %o ends an election that has worked after %i minutes', (message, cause, minutes) =>
  simulated(async (_shared, env, engine) => {
    using _quiet = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    const elect = () => shared.election('leader').run(() => 'led');
    const refusal = new EngineError('refused', message, { cause });
    const acquire = vi.spyOn(engine.leases, 'acquire').mockRejectedValueOnce(refusal);
    await expect(elect()).rejects.toBe(refusal);
    await elect();
    acquire.mockRejectedValue(refusal);
    const since = env.clock.monotonic();
    // Nobody knows what became of the questions that were doubted.
    const outcome = minutes > 0 ? 'unknown' : 'not-applied';
    await expect(elect()).rejects.toMatchObject({ code: 'refused', retryable: false, message, cause, outcome });
    expect(Math.floor((env.clock.monotonic() - since) / 60_000)).toBe(minutes);
  }),
);

test('the minute begins anew after an outage, and after a time without questions', () => {
  const doubts = new Doubts();
  const [refused, away] = [new EngineError('refused', 'Redis: ERR odd'), new EngineError('unavailable', 'away')];
  const codeAt = (seconds: number, error = refused) => Object(doubts.judge('acquire', 'x', error, seconds * 1000)).code;
  doubts.answered('acquire', () => 'x');
  expect([codeAt(0), codeAt(40), codeAt(50, away), codeAt(80), codeAt(900), codeAt(940)]).not.toContain('refused');
  expect(codeAt(980)).toBe('refused');
});
