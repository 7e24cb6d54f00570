import { readFile } from 'node:fs/promises';
import { consul } from '@quorate/engines/consul';
import { etcd } from '@quorate/engines/etcd';
import { memory } from '@quorate/engines/memory';
import { mysql } from '@quorate/engines/mysql';
import { postgres } from '@quorate/engines/postgres';
import { quorate } from '@quorate/engines/quorate';
import { redis } from '@quorate/engines/redis';
import { zookeeper } from '@quorate/engines/zookeeper';
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { expect, test } from 'vitest';

test('the manual lists the guarantees that each engine declares', async () => {
  // No request is sent, so no server is needed.
  const nowhere = { host: '127.0.0.1', port: 31_000 };
  const endpoints = [`${nowhere.host}:${nowhere.port}`];
  const client = { txn() {}, lease() {}, cluster: { keepLeaseAlive() {} } };
  const all = [
    memory(),
    postgres(new pg.Pool(nowhere)),
    mysql(createPool(nowhere)),
    redis(new Redis({ ...nowhere, lazyConnect: true })),
    etcd({ endpoints }),
    quorate(client as never),
    consul({ endpoints }),
    zookeeper({ endpoints }),
  ];
  const rows = all.map(({ backend: { name }, guarantees: { guard, afterFailover, waiters, watch, ttlMinMs } }) =>
    ['', name, guard, afterFailover, waiters, watch, ttlMinMs, ''].join(' | ').trim(),
  );
  const manual = await readFile(new URL('../../../docs/integrations/backends.md', import.meta.url), 'utf8');
  expect(manual.match(/^\| \w+ \| (?:same-store|caller-transaction|token-only) .*$/gm)).toEqual(rows);
});
