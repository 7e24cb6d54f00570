import { readFile } from 'node:fs/promises';
import type { Capability, Coordinator } from '@quorate/engines';
import { consul } from '@quorate/engines/consul';
import { etcd } from '@quorate/engines/etcd';
import { memory } from '@quorate/engines/memory';
import { mysql } from '@quorate/engines/mysql';
import { postgres } from '@quorate/engines/postgres';
import { quorate } from '@quorate/engines/quorate';
import { redis } from '@quorate/engines/redis';
import { sqlite } from '@quorate/engines/sqlite';
import { zookeeper } from '@quorate/engines/zookeeper';
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { expect, test } from 'vitest';

const MANUAL = '../../docs/backends/backends.md';

const FEATURES: Readonly<Record<Capability, string>> = {
  expiry: '`keepMs` (record expiry)',
  'rate-limits': '[Rate limits](../features/rate-limiting.md)',
  queues: '[Job queues](../features/queues.md)',
  streams: '[Event streams](../features/streams.md)',
  workflows: '[Workflows](../features/workflows.md)',
  outboxes: '[Outbox](../features/outbox.md)',
  actors: '[Actors](../features/actors.md)',
  kv: '[Key-value transactions](../features/transactions.md)',
  guard: '[`guard(tx)`](../features/locks.md#fencing)',
  transactions: 'Asynchronous SQL transactions',
  'sync-transactions': 'Synchronous SQL transactions',
};

/** Answers the two questions that `sqlite()` asks, so that no file is needed. */
class SqliteStandIn {
  readonly isTransaction = false;
  exec(): void {}
  close(): void {}
  prepare() {
    return { get: () => ({ file: 'app.db', version: '3.51.3' }), all: () => [], run: () => ({ changes: 0 }) };
  }
}

/** No request is sent, so no server is needed. */
function everyBackend(): readonly Pick<Coordinator<unknown>, 'backend' | 'capabilities' | 'guarantees'>[] {
  const nowhere = { host: '127.0.0.1', port: 31_000 };
  const endpoints = [`${nowhere.host}:${nowhere.port}`];
  const client = { txn() {}, lease() {}, cluster: { keepLeaseAlive() {} } };
  return [
    memory(),
    postgres(new pg.Pool(nowhere)),
    mysql(createPool(nowhere)),
    sqlite(new SqliteStandIn()),
    redis(new Redis({ ...nowhere, lazyConnect: true })),
    etcd({ endpoints }),
    quorate(client as never),
    consul({ endpoints }),
    zookeeper({ endpoints }),
  ];
}

const readManual = (): Promise<string> => readFile(new URL(MANUAL, import.meta.url), 'utf8');

// To regenerate the table, run this file with `npx vitest run --update`.
test("the manual's table of features by backend follows from their capabilities", async () => {
  const all = everyBackend();
  const rows = Object.entries(FEATURES).map(([name, feature]) => {
    const namesOf = (has: boolean): string[] =>
      all
        .filter(({ capabilities }) => capabilities.includes(name as Capability) === has)
        .map((each) => each.backend.name);
    const [having, lacking] = [namesOf(true), namesOf(false)];
    const most = lacking.length === 0 ? 'all' : `all but ${lacking.join(', ')}`;
    return `| ${feature} | \`${name}\` | ${having.length < lacking.length ? having.join(', ') : most} |\n`;
  });
  const [manual, table] = [await readManual(), /^\| Feature \| Capability .*\n(?:\|.*\n)+/m];
  expect(manual).toMatch(table);
  const generated = `| Feature | Capability | Backends |\n|---|---|---|\n${rows.join('')}`;
  await expect(manual.replace(table, generated)).toMatchFileSnapshot(MANUAL);
});

test('the manual lists the guarantees that each engine declares', async () => {
  const rows = everyBackend().map(
    ({ backend: { name }, guarantees: { guard, afterFailover, waiters, watch, ttlMinMs } }) =>
      ['', name, guard, afterFailover, waiters, watch, ttlMinMs, ''].join(' | ').trim(),
  );
  const manual = await readManual();
  expect(manual.match(/^\| \w+ \| (?:same-store|caller-transaction|token-only) .*$/gm)).toEqual(rows);
});
