import { afterEach, expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { refusal as fromConsul } from '../../backends/consul/client.ts';
import { translated as fromEtcd, Refusal } from '../../backends/etcd/json-calls.ts';
import { translateError as fromMysql } from '../../backends/mysql/errors.ts';
import { mysql } from '../../backends/mysql/index.ts';
import { translateError as fromPostgres } from '../../backends/postgres/errors.ts';
import { postgres } from '../../backends/postgres/index.ts';
import { translated as fromRedis } from '../../backends/redis/client.ts';
import { redis } from '../../backends/redis/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../async/time.ts';
import { Context } from '../context.ts';
import { EngineError } from '../errors/engine-error.ts';

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['only reads', () => Promise.reject(new EngineError('unavailable', 'it only reads'))],
  ['is not responding', () => new Promise<never>(() => {})],
])('a server that %s for ten seconds causes one warning, and another only after a recovery', (why, fail) =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    const acquire = engine.leases.acquire.bind(engine.leases);
    if (why === 'only reads') await shared.settings('still read', {});
    const outage = async (ms: number): Promise<number> => {
      engine.leases.acquire = fail;
      const led = Promise.all(['a', 'b'].map((name) => shared.election(name).run(() => {})));
      led.catch(() => {});
      await sleep(env, ms);
      engine.leases.acquire = acquire;
      await sleep(env, 10_000);
      return warn.mock.calls.length;
    };
    expect([await outage(4000), await outage(60_000)]).toEqual([0, 1]);
    expect(await outage(30_000)).toBe(2);
    expect(warn).toHaveBeenLastCalledWith(expect.stringContaining(why), { code: 'QUORATE_UNAVAILABLE' });
    await shared.close();
  }),
);

test.each(['is full, and renews leases', 'does not tell the time'])('a job causes a warning if its server %s', (why) =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    await shared.lock('held').acquire();
    await shared.cron('often', { everyMs: 1000 }, () => {});
    const fail = () => Promise.reject(new EngineError('unavailable', why));
    if (why === 'does not tell the time') Object.assign(engine, { now: fail });
    else engine.leases.acquire = fail;
    await sleep(env, 30_000);
    expect(warn.mock.calls).toEqual([[expect.stringContaining(why), { code: 'QUORATE_UNAVAILABLE' }]]);
    await shared.close({ timeoutMs: 1 });
  }),
);

test('working rate limits do not hide failing jobs', () =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    await shared.cron('often', { everyMs: 1000 }, () => {});
    Object.assign(engine, { now: () => Promise.reject(new EngineError('unavailable', 'its master is unreachable')) });
    for (let i = 0; i < 60; i++)
      await Promise.all([shared.limit('calls', { perSecond: 9 }).acquire(), sleep(env, 500)]);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('its master'), { code: 'QUORATE_UNAVAILABLE' }]]);
    await shared.close({ timeoutMs: 1 });
  }));

const failing = (message: string, fields: object) => () => Promise.reject(Object.assign(new Error(message), fields));
const ofPostgres = (message: string, fields: object) => postgres({ query: failing(message, fields) });

test.each([
  ['a write', ofPostgres('read-only transaction', { code: '25006' }), 'max_lifetime'],
  ['an unlogged table', ofPostgres('unlogged relations during recovery', { code: '0A000' }), 'max_lifetime'],
  ['that in German', ofPostgres('ungeloggt', { code: '0A000', routine: 'get_relation_info' }), 'max_lifetime'],
  ['serializable', ofPostgres('cannot use serializable mode in a hot standby', { code: '0A000' }), 'max_lifetime'],
  ['Redis', redis({ call: failing('READONLY You cannot write', {}) }), 'reconnectOnError'],
  ['MySQL', mysql({ query: failing('--read-only', { errno: 1290, sqlState: 'HY000' }) }), 'must reconnect'],
])('a read-only server is unavailable, and the error says what to do: %s', async (_what, shared, advice) => {
  const error = { code: 'unavailable', outcome: 'not-applied', message: expect.stringContaining(advice) };
  await expect(shared.backend.leases.renew('x', 1n, 1000)).rejects.toMatchObject(error);
});

test('a feature that PostgreSQL never supports is refused', async () => {
  const { leases } = ofPostgres('not supported', { code: '0A000' }).backend;
  await expect(leases.renew('x', 1n, 1000)).rejects.toMatchObject({ code: 'refused' });
});

test('sagas blocked by a full disk cause a warning although locks still work', () =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    engine.logs.append = () => Promise.reject(new EngineError('unavailable', 'no space left'));
    shared
      .sagas('orders', [{ name: 'pay', run() {} }])
      .run('1', 0)
      .catch(() => {});
    for (let i = 0; i < 10; i++) await shared.lock('stock').run(() => sleep(env, 3000));
    expect(warn.mock.calls).toEqual([[expect.stringContaining('no space left'), { code: 'QUORATE_UNAVAILABLE' }]]);
    await shared.close({ timeoutMs: 1 });
  }));

test.each([
  fromPostgres({ code: '28P01', message: 'password authentication failed for user "app"' }),
  fromPostgres({ code: '08P01', message: 'login rejected', severity: 'FATAL' }),
  fromPostgres({ code: '42501', message: 'permesso negato', file: 'postinit.c' }),
  fromPostgres({ code: '28000', message: 'no such user in the directory' }),
  fromPostgres(new Error('SASL: client password must be a non-empty string')),
  fromConsul({ status: 403, text: 'ACL not found' } as never),
  fromEtcd(new Refusal(16, 'etcdserver: invalid auth token')),
  fromMysql({ errno: 1130, sqlState: 'HY000', message: 'Host is not allowed to connect' }, []),
  fromMysql({ errno: 1184, sqlState: '08S01', message: 'init_connect command failed' }, []),
  fromMysql({ errno: 3955, sqlState: 'HY000', message: 'Account is blocked due to 5 failed logins' }, []),
  fromMysql({ errno: 1045, sqlState: '28000', message: "Access denied for user 'app'@'localhost'" }, []),
  fromRedis(new Error('WRONGPASS invalid username-password pair or user is disabled.')),
])('a rejected login ends an election at startup, but not after a login has succeeded: %s', (refusal) =>
  simulated(async (_shared, env, engine) => {
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    const acquire = vi.spyOn(engine.leases, 'acquire');
    const elect = () => shared.election('leader').run(() => 'led');
    acquire.mockRejectedValueOnce(refusal);
    await expect(elect()).rejects.toMatchObject({ code: 'refused' });
    await elect();
    acquire.mockRejectedValueOnce(refusal);
    expect(await elect()).toBe('led');
  }),
);

test('two failures twelve seconds apart are no outage', () =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    engine.meters.consume = () => Promise.reject(new EngineError('unavailable', 'a hiccup'));
    for (const ms of [12_000, 0])
      await shared
        .limit('mail', { perSecond: 1 })
        .tryAcquire()
        .catch(() => sleep(env, ms));
    expect(warn).not.toHaveBeenCalled();
  }));

test.each([0, 5000])('each outage is reported even if no limit name repeats, with failures after %i ms', (ms) =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    const consume = engine.meters.consume.bind(engine.meters);
    const fail = () => sleep(env, ms).then(() => Promise.reject(new EngineError('unavailable', 'away')));
    for (const [round, answer] of [fail, consume, fail].entries()) {
      engine.meters.consume = answer;
      for (let user = 0; user < 60; user++) {
        const limit = shared.limit(`${round} ${user}`, { perSecond: 1 });
        limit.tryAcquire().catch(() => {});
        await sleep(env, 200);
      }
    }
    expect(warn).toHaveBeenCalledTimes(2);
  }),
);

test.each([
  ['get', 'ends'],
  ['get', 'goes on'],
  ['put', 'ends'],
  ['put', 'goes on'],
] as const)('a stall of %s on one table that %s causes one warning, and does not hide a later outage', (method, how) =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    await shared.cron('often', { everyMs: 1000 }, () => {});
    await shared.settings('read', {});
    engine.records[method] = async () => {
      await sleep(env, how === 'ends' ? 3000 : 600_000);
      throw new EngineError('unavailable', 'canceling statement due to lock timeout');
    };
    for (let i = 0; i < 60; i++) await shared.lock('other').run(() => sleep(env, 2000));
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining(how === 'ends' ? 'lock timeout' : 'is locked'), { code: 'QUORATE_UNAVAILABLE' }],
    ]);
    const fail = () => Promise.reject(new EngineError('unavailable', 'ECONNREFUSED'));
    Object.assign(engine.records, { get: fail, put: fail });
    await sleep(env, 30_000);
    expect(warn).toHaveBeenCalledTimes(2);
    await shared.close({ timeoutMs: 1 });
  }),
);

test('a second outage is reported although the failed method was not called in between', () =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const { records } = new Context(engine, env).backend;
    vi.spyOn(engine.records, 'get').mockRejectedValue(new EngineError('unavailable', 'ECONNREFUSED'));
    for (const outages of [1, 2]) {
      for (let i = 0; i < 10; i++) await records.get('x').catch(() => sleep(env, 2000));
      expect(warn).toHaveBeenCalledTimes(outages);
      await records.put(String(outages), Uint8Array.of(1), 0n);
    }
  }));

test('a second outage is reported if there were only reads since the first', () =>
  simulated(async (_shared, env, engine) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const { records } = new Context(engine, env).backend;
    for (const outages of [1, 2]) {
      const away = vi.spyOn(engine.records, 'get').mockRejectedValue(new EngineError('unavailable', 'ECONNREFUSED'));
      for (let i = 0; i < 10; i++) await records.get('x').catch(() => sleep(env, 2000));
      await records.get('never again').catch(() => away.mockRestore());
      for (let i = 0; i < 2; i++) await records.get('x').then(() => sleep(env, 2000));
      expect(warn).toHaveBeenCalledTimes(outages);
    }
  }));

test('a pooler that rejects transactions is not mistaken for a credential rotation', () =>
  simulated(async (_shared, env, engine) => {
    const shared = new Coordinator(Object.assign(engine, { name: 'some server' }), env);
    await shared.lock('x').run(() => {});
    const message = 'transaction blocks not allowed in statement pooling mode';
    const refusal = fromPostgres({ code: '08P01', message, severity: 'FATAL' });
    vi.spyOn(engine.records, 'get').mockRejectedValueOnce(refusal);
    await expect(shared.once('x', () => 1)).rejects.toMatchObject({ code: 'refused' });
  }));
