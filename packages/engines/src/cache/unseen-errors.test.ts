import { expect, test, vi } from 'vitest';
import { EngineError } from '../engine-error.ts';
import { simulated } from '../simulated.fixture.ts';

test('a cache that its engine refuses goes on, with one warning', () =>
  simulated(async (shared, _env, engine) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    engine.leases.take = () => Promise.reject(new EngineError('not-prepared', 'call prepare()'));
    const cache = shared.cache('rates', (key) => key, { freshMs: 1000 });
    expect([await cache.get('a'), await cache.get('b')]).toEqual(['a', 'b']);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('call prepare()'), { code: 'QUORATE_CACHE' }]]);
  }));
