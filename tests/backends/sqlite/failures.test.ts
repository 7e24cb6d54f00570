/** The ways in which SQLite-based queues and locks are known to fail. */
import { once } from 'node:events';
import { chmodSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { EngineEnv } from '@quorate/engines';
import { sqlite } from '@quorate/engines/sqlite';
import { createNodeEnv } from '@quorate/env/node';
import { WallTime } from '@quorate/patterns/base';
import { describe, expect, test, vi } from 'vitest';
import {
  column,
  connect,
  inTransaction,
  newPath,
  nextMessage,
  openApplication,
  processForTest,
} from './database.fixture.ts';

const HOUR_MS = 3_600_000;
const WAIT = { timeout: 60_000, interval: 5 };
const leaseLost = expect.objectContaining({ code: 'lease-lost' });
const request = (name: string, attempt: number, ttlMs: number) => ({
  name,
  attempt: `${attempt}`,
  ttlMs,
  waits: false,
});

/** An environment whose wall clock can be set forward and back. */
function movableClock(): { readonly env: EngineEnv; move(byMs: number): void } {
  const real = createNodeEnv({ restsWhenIdle: true });
  let offsetMs = 0;
  const clock = { monotonic: () => real.clock.monotonic(), wall: () => WallTime.of(real.clock.wall() + offsetMs) };
  return {
    env: { ...real, clock },
    move(byMs) {
      offsetMs += byMs;
    },
  };
}

describe('SQLite and other writers', () => {
  test('a paused process with the write lock fails writes with that cause, but blocks neither reads nor the thread', async () => {
    const { path, shared, warnings } = await openApplication(newPath(), { busyTimeoutMs: 200 });
    const paused = processForTest(
      "globalThis.db = connect(); db.exec('begin immediate'); process.send('locked');",
      path,
    );
    await nextMessage(paused);
    paused.kill('SIGSTOP');
    const { records } = shared.backend;
    let failure: unknown;
    records.put('a', Uint8Array.of(1), 0n).catch((error: unknown) => {
      failure = error;
    });
    // A blocking wait would end within one turn.
    let turns = 0;
    for (; failure === undefined; turns++) await nextTurn();
    expect(turns).toBeGreaterThan(3);
    expect(failure).toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
    expect(warnings).toMatchObject([{ code: 'QUORATE_SQLITE', message: expect.stringContaining('is paused') }]);
    expect(await records.get('a')).toBeUndefined();
    paused.kill('SIGKILL');
    await once(paused, 'exit');
    expect((await records.put('a', Uint8Array.of(1), 0n)).stored).toBe(true);
  });

  test('a bulk import in another process fails neither additions nor renewals', async () => {
    const { path, shared } = await openApplication();
    const importer = processForTest(
      `const queue = sqlite(path).queue('import');
      const entries = Array(200).fill({ data: 1 });
      await queue.addMany(entries);
      for (process.send('started'); ; ) await queue.addMany(entries);`,
      path,
    );
    await nextMessage(importer);
    const held = await shared.lock('a', { ttlMs: 60_000 }).acquire();
    for (let i = 0; i < 10; i++) {
      await shared.queue('own').add(i);
      expect(await shared.backend.leases.renew(held.name, held.token, 60_000)).toBe(true);
    }
    expect((await shared.queue('import').counts()).waiting).toBeGreaterThanOrEqual(200);
    importer.kill('SIGKILL');
    await held.release();
  });

  test('a holder whose lease expires during a long transaction is fenced', async () => {
    const { env, move } = movableClock();
    const { db, shared } = await openApplication(newPath(), { env });
    const held = await shared.lock('a', { ttlMs: 60_000 }).acquire();
    const guarded = (): void => inTransaction(db, () => shared.within(db).guard(held));
    db.exec('begin immediate');
    const renewal = shared.backend.leases.renew(held.name, held.token, 60_000);
    await sleep(10);
    move(61_000);
    db.exec('commit');
    expect(await renewal).toBe(false);
    expect(guarded).toThrow(leaseLost);
    await held.release();
  });

  test('a call that is awaited inside an open transaction, but not part of it, names that mistake', async () => {
    const { db, shared } = await openApplication(newPath(), { busyTimeoutMs: 20 });
    db.exec('begin immediate');
    await expect(shared.queue('a').add(1)).rejects.toThrow("this process's own connection has an open transaction");
    db.exec('rollback');
  });

  test('a write that fails halfway leaves nothing behind, and does not fail the others of its commit', async () => {
    const { db, shared } = await openApplication();
    db.exec(`create trigger refuse before insert on quorate_job when instr(new.record, '"bad')
      begin select raise(abort, 'refused'); end`);
    const queue = shared.queue('a');
    const calls = [queue.add('first'), queue.addMany([{ data: 'half' }, { data: 'bad' }]), queue.add('last')];
    expect((await Promise.allSettled(calls)).map(({ status }) => status)).toEqual([
      'fulfilled',
      'rejected',
      'fulfilled',
    ]);
    expect((await queue.list('waiting')).jobs.map(({ data }) => data)).toEqual(['first', 'last']);
  });

  test('workers, relays and lock waiters in another process are woken without polling', async () => {
    const { path, db, shared } = await openApplication();
    const { leases } = shared.backend;
    await leases.acquire(request('lock', 1, HOUR_MS));
    const other = processForTest(
      `const shared = sqlite(path);
      shared.queue('a').work(({ data }) => void process.send(data), { pollMs: ${HOUR_MS} });
      shared.outbox().relay(({ body }) => void process.send(body), { pollMs: ${HOUR_MS} });
      setTimeout(() => process.send('idle'), 200);
      for await (const _ of shared.backend.leases.released('lock', new AbortController().signal)) {
        process.send('lock');
        break;
      }`,
      path,
    );
    const after = async (change: () => unknown): Promise<unknown> =>
      (await Promise.all([nextMessage(other), change()]))[0];
    expect([
      await nextMessage(other),
      await after(() => shared.queue('a').add('job')),
      await after(() =>
        inTransaction(db, () => shared.within(db).send(shared.outbox(), { key: 'a', body: 'message' })),
      ),
      await after(() => leases.release('lock', '1')),
    ]).toEqual(['idle', 'job', 'message', 'lock']);
  });

  test('an idle worker, relay and lock waiter neither write nor need the write lock', async () => {
    const { path, db, shared, warnings } = await openApplication(newPath(), { busyTimeoutMs: 20 });
    await shared.backend.leases.acquire(request('lock', 1, HOUR_MS));
    const stopping = new AbortController();
    const { signal } = stopping;
    shared.queue('a').work(() => {}, { pollMs: 10, signal });
    const relaying = shared.outbox().relay(() => {}, { pollMs: 10, ttlMs: HOUR_MS, signal });
    const waiting = shared.lock('lock').acquire({ signal });
    await vi.waitFor(async () => expect(await shared.locks('outbox/')).toHaveLength(1), WAIT);
    // Any write would now time out, with a warning.
    const observer = connect(path);
    observer.exec('begin immediate');
    await sleep(300);
    observer.exec('rollback');
    observer.close();
    expect({ warnings, jobs: column(db, 'select count(*) from quorate_job') }).toEqual({ warnings: [], jobs: [0] });
    stopping.abort();
    await Promise.allSettled([relaying, waiting]);
  });
});

describe('SQLite and the clock', () => {
  test('after a jump forward, the former holder is fenced and the next token is higher', async () => {
    const { env, move } = movableClock();
    const { shared } = await openApplication(newPath(), { env });
    const former = await shared.lock('a', { ttlMs: 60_000 }).acquire();
    move(HOUR_MS);
    const next = await shared.backend.leases.acquire(request('a', 2, 1000));
    expect(next.kind === 'taken' && next.token > former.token).toBe(true);
    await expect(shared.backend.records.put('a', Uint8Array.of(1), 0n, former)).rejects.toEqual(leaseLost);
    await former.release();
  });

  test('after a jump back, leases and rate limits last no longer than before, and tokens still increase', async () => {
    const { env, move } = movableClock();
    const { leases, meters } = (await openApplication(newPath(), { env })).shared.backend;
    const quota = { max: 1, windowMs: 60_000 };
    const consume = async (): Promise<boolean[]> =>
      (
        await Promise.all([
          meters!.consume('bucket', 1, { perSecond: 1 / 60, burst: 1 }),
          meters!.consumeWithin('exact', 1, quota),
          meters!.consumeBucketed('bucketed', 1, quota),
        ])
      ).map(({ waitMs }) => waitMs === 0);
    const first = await leases.acquire(request('a', 1, 60_000));
    await consume();
    move(-HOUR_MS);
    expect({ lease: (await leases.acquire(request('a', 2, 1000))).kind, limits: await consume() }).toEqual({
      lease: 'busy',
      limits: [false, false, false],
    });
    move(61_000);
    const second = await leases.acquire(request('a', 2, 1000));
    expect(first.kind === 'taken' && second.kind === 'taken' && second.token > first.token).toBe(true);
    expect(await consume()).toEqual([true, true, true]);
  });

  test('a key-value snapshot that is older than the retained history expires, instead of reading wrong data', async () => {
    const { env, move } = movableClock();
    const kv = (await openApplication(newPath(), { env })).shared.kv();
    await kv.set(['a'], 1);
    await kv.snapshot(async (snapshot) => {
      await snapshot.get(['other']);
      await kv.set(['a'], 2);
      move(HOUR_MS);
      await kv.set(['a'], 3);
      await expect(snapshot.get(['a'])).rejects.toMatchObject({ code: 'snapshot-expired' });
    });
  });
});

describe('SQLite and its file', () => {
  test('when the database fills up during a group commit, exactly the acknowledged jobs are stored', async () => {
    await using shared = sqlite(newPath(), { onWarning() {} });
    await shared.prepare();
    const limitPages = (extra: number): Promise<unknown> =>
      shared.transaction((db) =>
        db.exec(`pragma max_page_count = ${Number(column(db, 'pragma page_count')[0]) + extra}`),
      );
    await limitPages(30);
    const queue = shared.queue('a');
    const results = await Promise.allSettled(Array.from({ length: 20 }, () => queue.add('x'.repeat(20_000))));
    const acknowledged = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    expect(results.at(-1)).toMatchObject({
      reason: {
        code: 'unavailable',
        outcome: 'not-applied',
        message: expect.stringContaining('raise its max_page_count'),
      },
    });
    expect(acknowledged).not.toEqual([]);
    expect((await queue.list('waiting')).jobs.map(({ id }) => id)).toEqual(acknowledged);
    await limitPages(1000);
    await queue.add('x'.repeat(20_000));
  });

  test('a queue that keeps filling the file is drained each time, and the file stays near max_page_count', async () => {
    const db = connect(newPath());
    await using shared = sqlite(db, { onWarning() {} });
    await shared.prepare();
    db.exec('pragma max_page_count = 200');
    const queue = shared.queue('a');
    const add = () => queue.addMany(Array.from({ length: 50 }, () => ({ data: 'x'.repeat(500) })));
    for (let round = 0; round < 4; round++) {
      await add();
      await expect(async () => {
        for (;;) await add();
      }).rejects.toMatchObject({ reason: 'no-space' });
      await queue.work(() => {}, { concurrentMax: 100, keepMs: 0 }).stopWhenEmpty();
      expect(await queue.counts()).toMatchObject({ waiting: 0 });
    }
    expect(Number(column(db, 'pragma max_page_count')[0])).toBeLessThan(250);
  });

  test('when the log cannot grow, every write of that commit fails, and nothing acknowledged is lost', async () => {
    const path = newPath();
    const writer = processForTest(
      `const shared = sqlite(path);
      await shared.prepare();
      const acknowledged = [];
      for (let failures = []; failures.length === 0; ) {
        const keys = [1, 2, 3].map(() => crypto.randomUUID());
        const puts = await Promise.allSettled(keys.map((key) => shared.backend.records.put(key, new Uint8Array(9000), 0n)));
        acknowledged.push(...keys.filter((_, at) => puts[at].status === 'fulfilled'));
        failures = puts.flatMap(({ reason }) => (reason === undefined ? [] : [reason.code]));
        if (failures.length > 0) process.send({ acknowledged, failures });
      }`,
      path,
      ['sh', '-c', 'ulimit -f 1000 && exec "$@"', 'sh'],
    );
    const { acknowledged, failures } = await nextMessage<{ acknowledged: string[]; failures: string[] }>(writer);
    writer.kill('SIGKILL');
    await once(writer, 'exit');
    const { db } = await openApplication(path);
    expect({ failures: new Set(failures), integrity: column(db, 'pragma integrity_check') }).toEqual({
      failures: new Set(['unavailable']),
      integrity: ['ok'],
    });
    expect(acknowledged).not.toEqual([]);
    expect(column(db, 'select key from quorate_record').sort()).toEqual(acknowledged.sort());
  });

  test('a read-only file is refused with advice', async () => {
    const path = join(newPath(), 'app.db');
    mkdirSync(dirname(path));
    await using prepared = sqlite(path);
    await prepared.prepare();
    await prepared.close();
    chmodSync(dirname(dirname(path)), 0o755);
    chmodSync(dirname(path), 0o777);
    chmodSync(path, 0o444);
    const reader = processForTest(
      `const shared = sqlite(path);
      // Permissions do not apply to root.
      if (process.getuid() === 0) process.setuid(65534);
      await shared.queue('a').add(1).catch(({ code, reason, message }) => process.send({ code, reason, message }));
      process.exit();`,
      path,
    );
    expect(await nextMessage(reader)).toEqual({
      code: 'refused',
      reason: 'permission-denied',
      message: expect.stringMatching(/readonly.*must exist and be writable/),
    });
  });

  test.each([
    ['deleted', (path: string) => rmSync(path)],
    ['replaced', (path: string) => renameSync(`${path}.new`, path)],
    ['deprived of its log', (path: string) => rmSync(`${path}-wal`)],
  ])('no write is acknowledged after the file was %s', async (_what, damage) => {
    const { path, db, shared } = await openApplication();
    db.exec(`vacuum into '${path}.new'`);
    damage(path);
    const refusal = {
      code: 'refused',
      outcome: 'not-applied',
      message: expect.stringContaining('deleted or replaced'),
    };
    await expect(shared.queue('a').add(1)).rejects.toMatchObject(refusal);
    await expect(shared.transaction(() => 1)).rejects.toMatchObject(refusal);
  });

  test('a backup made while a lock is held has the jobs, and issues higher tokens than the original did', async () => {
    const { path, db, shared } = await openApplication();
    const id = await shared.queue('a').add(1);
    await shared.lock('other').run(() => db.exec(`vacuum into '${path}.backup'`));
    const later = await shared.lock('a').run(({ token }) => token);
    await sleep(2);
    const restored = (await openApplication(`${path}.backup`)).shared;
    expect((await restored.queue('a').get(id))?.state).toBe('waiting');
    expect(await restored.lock('a').run(({ token }) => token)).toBeGreaterThan(later);
  });

  test('a missing file, directory or schema, and a file of another kind, each have their own error', async () => {
    const [text, empty] = [newPath(), newPath()];
    writeFileSync(text, 'This is not a database. '.repeat(100));
    connect(empty).close();
    await expect(sqlite(newPath()).locks()).rejects.toThrow('does not exist: call prepare()');
    await expect(sqlite(join(newPath(), 'app.db')).prepare()).rejects.toThrow(/directory (must|does not) exist/);
    await expect(sqlite(text).prepare()).rejects.toThrow('not a database');
    await using shared = sqlite(empty);
    await expect(shared.locks()).rejects.toMatchObject({ code: 'not-prepared' });
  });

  test('prepare() refuses the schema version of a later release', async () => {
    const { db, shared } = await openApplication();
    db.exec('insert into quorate_migration (version) values (1000)');
    await expect(shared.prepare()).rejects.toMatchObject({ code: 'unsupported' });
    await expect(sqlite(db).queue('unprepared').add(1)).rejects.toMatchObject({ code: 'unsupported' });
  });

  test('the migration script creates the same schema as prepare()', async () => {
    const { db, shared } = await openApplication();
    const own = connect(newPath());
    own.exec(shared.migration);
    const schema = 'select sql from sqlite_master order by name';
    expect(column(own, schema)).toEqual(column(db, schema));
    own.close();
  });
});
