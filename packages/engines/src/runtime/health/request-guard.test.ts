import type { Env } from '@quorate/env';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { MemoryBackend } from '../../backends/memory/index.ts';
import { sleep } from '../async/time.ts';
import { Context } from '../context.ts';
import { EngineError } from '../errors/engine-error.ts';

const never = (): Promise<never> => new Promise(() => {});

/** A guarded read, whose response is produced by `server.respond`. */
function guarded(env: Env, backend: MemoryBackend, spareConnections?: () => number) {
  if (spareConnections) Object.assign(backend.meters, { pool: { minInFlight: 40, spareConnections } });
  const context = new Context(backend, env, { onWarning() {} });
  const server = { sent: 0, respond: (): Promise<unknown> => Promise.resolve() };
  backend.records.get = () => {
    server.sent += 1;
    return server.respond().then(() => undefined);
  };
  const call = async (timeoutMs = 5000): Promise<[string, number]> => {
    const startedAt = env.clock.monotonic();
    const result = await context.health
      .guard('records')
      .send({ what: 'read', timeoutMs }, () => context.backend.records.get('x'))
      .then(
        () => 'ok',
        (error: EngineError) => error.reason ?? error.code,
      );
    return [result, Math.round(env.clock.monotonic() - startedAt)];
  };
  return { server, call };
}

test('calls fail fast after three timeouts, and succeed within a second of the recovery', () =>
  simulated(async (_shared, env, backend) => {
    const { server, call } = guarded(env, backend);
    server.respond = never;
    for (let i = 0; i < 3; i++) expect(await call()).toEqual(['no-response', 5000]);
    const waits: number[] = [];
    for (let i = 0; i < 100; i++) waits.push((await sleep(env, 100).then(() => call()))[1]);
    expect(Math.max(...waits)).toBe(250);
    expect(server.sent).toBeLessThan(15);
    server.respond = () => sleep(env, 5);
    await sleep(env, 1000);
    const burst = await Promise.all(Array.from({ length: 20 }, () => call()));
    expect(burst.filter(([result]) => result !== 'ok')).toEqual([]);
  }));

test('a late response closes the circuit', () =>
  simulated(async (_shared, env, backend) => {
    const { server, call } = guarded(env, backend);
    server.respond = () => sleep(env, 5100);
    await Promise.all([call(), call(), call()]);
    server.respond = () => Promise.resolve();
    expect(await call()).toEqual(['no-response', 1]);
    await sleep(env, 100);
    expect(await call()).toEqual(['ok', 0]);
  }));

test('immediate failures do not open the circuit', () =>
  simulated(async (_shared, env, backend) => {
    const { server, call } = guarded(env, backend);
    server.respond = () => Promise.reject(new EngineError('unavailable', 'connection refused'));
    for (let i = 0; i < 30; i++) expect(await call()).toEqual(['unavailable', 0]);
    server.respond = () => Promise.resolve();
    expect(await call()).toEqual(['ok', 0]);
  }));

test('the end of a burst times out as overloaded, and the circuit stays closed', () =>
  simulated(async (_shared, env, backend) => {
    const { server, call } = guarded(env, backend);
    server.respond = () => sleep(env, 100 * server.sent);
    const results = await Promise.all(Array.from({ length: 100 }, () => call()));
    expect(new Set(results.map(([result]) => result))).toEqual(new Set(['ok', 'overloaded']));
    server.respond = () => Promise.resolve();
    expect(await call()).toEqual(['ok', 0]);
  }));

test('a request that later ones overtake is not overloaded', () =>
  simulated(async (_shared, env, backend) => {
    const { server, call } = guarded(env, backend);
    server.respond = () => (server.sent === 1 ? never() : Promise.resolve());
    const stuck = call();
    await sleep(env, 4000).then(() => call());
    expect(await stuck).toEqual(['no-response', 5000]);
  }));

test.each([
  ['overloaded', 0],
  ['no-response', 2],
])('silence behind a full pool is %s if %i of our requests have a connection', (expected, free) =>
  simulated(async (_shared, env, backend) => {
    const { server, call } = guarded(env, backend, () => free - server.sent);
    server.respond = never;
    for (let round = 0; round < 3; round++) {
      const results = await Promise.all(Array.from({ length: 5 }, () => call()));
      expect(results.map(([result]) => result)).toEqual(Array(5).fill(expected));
    }
  }),
);
