import { kvConformance } from '@quorate/cluster/kv/testing';
import { Coordinator } from '@quorate/engines';
import { type EngineSubject, PortLink } from '@quorate/engines/conformance';
import { SqliteBackend, type SqliteDatabase, sqlite } from '@quorate/engines/sqlite';
import { createNodeEnv } from '@quorate/env/node';
import { WallTime } from '@quorate/patterns/base';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { testCases } from '../suites/cases.fixture.ts';
import { connect, newPath } from './database.fixture.ts';
import { RemoteProcess } from './remote-backend.fixture.ts';

const TTL_MS = 900;
const env = createNodeEnv({ restsWhenIdle: true });

describe('SQLite', () => {
  let remotes: RemoteProcess[];
  beforeAll(async () => {
    remotes = [new RemoteProcess(), new RemoteProcess()];
    await Promise.all(remotes.map(({ ready }) => ready));
  });
  afterAll(() => {
    for (const remote of remotes) remote.stop();
  });

  /** Each case has its own file. Its first client runs in this process, and the others in two more. */
  function subjectOn(path: string): EngineSubject<SqliteDatabase> {
    let clients = 0;
    let first: ReturnType<typeof connect>;
    return {
      env,
      ttlMs: TTL_MS,
      async open({ wallAheadMs = 0 } = {}) {
        const [db, link, remote] = [connect(path), new PortLink(), [undefined, ...remotes][clients++ % 3]];
        first ??= db;
        const local = new SqliteBackend(db);
        await local.prepare();
        // The file's clock is that of the machine. Only the coordinator's is wrong.
        const clock = {
          monotonic: () => env.clock.monotonic(),
          wall: () => WallTime.of(env.clock.wall() + wallAheadMs),
        };
        const backend = link.before(remote?.backendOf(local, path) ?? local);
        return {
          shared: new Coordinator(backend, { ...env, clock }, undefined, { onWarning() {} }),
          link,
          async transaction(work) {
            db.exec('begin immediate');
            try {
              await work(db);
              db.exec('commit');
            } catch (error) {
              // SQLite rolls back by itself when the file is full.
              if (db.isTransaction ?? db.inTransaction) db.exec('rollback');
              throw error;
            }
          },
          async close() {
            local.disconnect();
            db.close();
          },
        };
      },
      async fill() {
        const pages = first.prepare('pragma page_count').get() as { page_count: number };
        first.exec(`pragma max_page_count = ${pages.page_count + 20}; create table ballast (bytes)`);
        expect(() => {
          for (;;) first.exec('insert into ballast values (zeroblob(3000))');
        }).toThrow('is full');
        return async () => void first.exec('pragma max_page_count = 100000');
      },
      async plant(_name, token) {
        const db = connect(path);
        db.prepare("replace into quorate_counter values ('token', ?)").run(token);
        db.close();
      },
    };
  }

  testCases(TTL_MS, () => subjectOn(newPath()));

  describe('key-value transactions', () => {
    test.concurrent.each(kvConformance)('$name', async ({ run }) => {
      const path = newPath();
      await using first = sqlite(path);
      await using second = sqlite(path);
      await first.prepare();
      await run({ env, store: first.kv().store, otherStore: second.kv().store });
    });
  });
});
