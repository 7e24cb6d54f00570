import { readdirSync, readFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { translateError as fromMysql } from '../../backends/mysql/errors.ts';
import { certificateFault } from '../../backends/net/certificates.ts';
import { translateError as fromPostgres } from '../../backends/postgres/errors.ts';
import { reasonOfHttpRefusal } from '../../backends/support/drivers/server-refusals.ts';
import { claimOf } from '../../conformance/coordination/request-claim.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Claim } from '../../features/once/claims.ts';
import type { RecordStore } from '../../ports/backend.ts';
import { type EngineEnv, sleep } from '../async/time.ts';
import { isDenied, isPermanent, isQuorateError, isTooLarge, LARGE_BYTES, requestedDelayMs } from './classify.ts';
import { EngineError } from './engine-error.ts';

const denied = new EngineError('refused', 'no privilege', { reason: 'permission-denied' });

function denyWrites(env: EngineEnv, records: RecordStore, forMs: number): void {
  const put = vi.spyOn(records, 'put').mockRejectedValue(denied);
  void sleep(env, forMs).then(() => put.mockRestore());
}

test.each([
  [300, 'paid'],
  [20_000, 'refused, applied'],
])('once stores its result if a privilege is missing for %i ms', (forMs, first) =>
  simulated(async (shared, env, engine) => {
    const pay = (): string => {
      denyWrites(env, engine.records, forMs);
      return 'paid';
    };
    expect(await shared.once('k', pay).catch(({ code, outcome }) => `${code}, ${outcome}`)).toBe(first);
    await sleep(env, 30_000);
    expect(await new Coordinator(engine, env).once('k', () => 'twice')).toBe('paid');
  }),
);

test.each([300, 20_000])('a request stores its response if a privilege is missing for %i ms', (forMs) =>
  simulated(async (shared, env, { records }) => {
    const claim = () => claimOf(shared, 'k', 'f', undefined, undefined, 'broken off');
    const first = (await claim()) as Claim;
    denyWrites(env, records, forMs);
    await Promise.allSettled([first.keep('paid', 'too large'), sleep(env, 30_000)]);
    expect(await claim()).toBe('paid');
  }),
);

test('a request that is refused before its handler runs leaves its key free', () =>
  simulated(async (shared, env, { records }) => {
    const claim = () => claimOf(shared, 'k', 'f', undefined, 60_000, 'broken off');
    // As with a schema without the expiry table.
    const put = records.put.bind(records);
    records.put = (key, value, revision, under) => put(key, value, revision, under);
    vi.spyOn(records, 'expire').mockRejectedValueOnce(new EngineError('not-prepared', 'no table'));
    await expect(claim()).rejects.toMatchObject({ outcome: 'not-applied' });
    await sleep(env, 100);
    expect(await claim()).toHaveProperty('keep');
  }));

test('a job is not rerun because a privilege was missing when it ended', () =>
  simulated(async (shared, env, { records }) => {
    const job = await shared.cron('x', { everyMs: 1e10 }, () => denyWrites(env, records, 3000));
    await job.runNow();
    await sleep(env, 200_000);
    expect(await job.history()).toMatchObject([{ outcome: 'done', attempts: 1 }]);
  }));

test('a saga step is not rerun because a privilege was missing when it ended', () =>
  simulated(async (shared, _env, { logs }) => {
    const run = vi.fn(() => void vi.spyOn(logs, 'append').mockRejectedValueOnce(denied));
    const end = await shared.sagas('s', [{ name: 'a', run, compensate() {} }]).run('x', 1);
    expect([end.kind, run.mock.calls.length]).toEqual(['completed', 1]);
  }));

test('a saga can continue if a request is refused after its start', () =>
  simulated(async (shared, _env, { logs, records }) => {
    const append = logs.append.bind(logs);
    logs.append = (...given) => {
      vi.spyOn(records, 'get').mockRejectedValue(denied);
      return append(...given);
    };
    const running = shared.sagas('s', [{ name: 'a', run() {} }]).run('x', 1);
    await expect(running).rejects.toMatchObject({ code: 'refused', outcome: 'unknown' });
  }));

test.each([
  ['quorate_record', true],
  ['quorate_expiry', false],
])('a missing table %s may mean a missing privilege: %s', (table, mayBe) => {
  expect(isDenied(fromPostgres({ code: '42P01', message: `relation "${table}" does not exist` }))).toBe(mayBe);
});

test('an expired password is a denial, whatever the size of the write', () => {
  expect(
    isDenied(fromMysql({ errno: 1820, sqlState: 'HY000', message: 'You must SET PASSWORD' }, []), LARGE_BYTES),
  ).toBe(true);
});

test.each([
  { code: 'DEPTH_ZERO_SELF_SIGNED_CERT' },
  { code: 'ERR_TLS_CERT_ALTNAME_INVALID' },
  { message: 'alert bad certificate' },
  { message: 'wrong version number' },
])('the TLS error %o is a denial, whatever the size of the write', (error) => {
  expect(isDenied(certificateFault('etcd', 'the server', error), LARGE_BYTES)).toBe(true);
});

const strange = new EngineError('refused', 'an unrecognised message');

test.each([
  [10_000, 'completed'],
  [LARGE_BYTES, 'compensated'],
])('a saga whose result of %i bytes gets an unrecognised refusal is %s', (bytes, kind) =>
  simulated(async (shared, _env, { logs }) => {
    const run = vi.fn(() => {
      vi.spyOn(logs, 'append').mockRejectedValueOnce(strange);
      return 'x'.repeat(bytes);
    });
    const end = await shared.sagas('s', [{ name: 'a', run, compensate() {} }]).run('x', 1);
    expect([end.kind, run.mock.calls.length]).toEqual([kind, 1]);
  }),
);

test.each([
  [10_000, 10_000],
  [LARGE_BYTES, 'applied'],
])('work whose result of %i bytes gets an unrecognised refusal is not rerun', (bytes, second) =>
  simulated(async (shared, _env, { records }) => {
    const work = vi.fn(() => {
      vi.spyOn(records, 'put').mockRejectedValueOnce(strange);
      return 'x'.repeat(bytes);
    });
    const ask = () =>
      shared.once('k', work).then(
        ({ length }) => length,
        ({ outcome }) => outcome,
      );
    expect([await ask(), await ask(), work.mock.calls.length]).toEqual([second, second, 1]);
  }),
);

test.each([401, 403])('status %i from a proxy is a denial, whatever the size of the write', (status) => {
  const error = new EngineError('refused', 'any text', { reason: reasonOfHttpRefusal(status, 'RBAC') });
  expect(isDenied(error, LARGE_BYTES)).toBe(true);
});

test('the reason of an error decides, not its message', () => {
  expect(isTooLarge(new EngineError('refused', 'permission denied', { reason: 'too-large' }), 1)).toBe(true);
  expect(isDenied(new EngineError('refused', 'too large', { reason: 'permission-denied' }), LARGE_BYTES)).toBe(true);
});

test('a requested delay is also found in the error of an exhausted retry()', () => {
  expect(requestedDelayMs({ name: 'RetriesExhaustedError', cause: { retryAfterMs: 15_000 } }, 60_000)).toBe(15_000);
});

test('every error class with an outcome, in any package, is recognised as a Quorate error', () => {
  const packages = new URL('../../../../', import.meta.url);
  const names = readdirSync(packages)
    .map((name) => new URL(`${name}/src/`, packages))
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((path) => /(?<!\.test)\.ts$/.test(path))
        .flatMap((path) => [
          ...readFileSync(new URL(path, folder), 'utf8').matchAll(/name = '(\w+Error)';[^{}]*readonly outcome/g),
        ]),
    )
    .map(([, name]) => name);
  expect(names).toContain('QueueFullError');
  expect(names.filter((name) => !isQuorateError({ name }))).toEqual([]);
});

test.each([
  ['RetriesExhaustedError', 'gave-up', false],
  ['CoreError', 'lease-lost', false],
  ['EngineError', 'closed', false],
  ['EngineError', 'invalid-argument', true],
  ['AccountError', 'closed', true],
])('a non-retryable %s with the code %s is permanent: %s', (name, code, expected) => {
  expect(isPermanent({ name, code, retryable: false })).toBe(expected);
});
