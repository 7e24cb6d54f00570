import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test.each(['not-prepared', 'invalid-argument'] as const)(
  'a cache whose engine says %s goes on, with one warning',
  (code) =>
    simulated(async (shared, _env, engine) => {
      using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      engine.leases.acquire = () => Promise.reject(new EngineError(code, 'call prepare()'));
      const open = () => shared.cache('rates', (key) => key, { freshMs: 1000 });
      expect([await open().get('a'), await open().get('b')]).toEqual(['a', 'b']);
      expect(warn.mock.calls).toEqual([[expect.stringContaining('call prepare()'), { code: 'QUORATE_CACHE' }]]);
    }),
);
