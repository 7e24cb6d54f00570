/** Coordinators can end up in logs as part of a context object. None of the ones here opens a connection. */
import { inspect } from 'node:util';
import { consul } from '@quorate/engines/consul';
import { etcd } from '@quorate/engines/etcd';
import { mysql } from '@quorate/engines/mysql';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { zookeeper } from '@quorate/engines/zookeeper';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import postgresJs from 'postgres';
import { createClient } from 'redis';
import { expect, test } from 'vitest';

const password = 'sesame';
const place = `//shop:${password}@127.0.0.1:1`;
const endpoints = ['http://127.0.0.1:1'];

test.each(
  Object.entries({
    pg: () => postgres(new pg.Pool({ connectionString: `postgres:${place}` })),
    'postgres.js': () => postgres(postgresJs(`postgres:${place}`)),
    mysql2: () => mysql(createPool(`mysql:${place}`)),
    redis: () => redis(createClient({ url: `redis:${place}` })),
    etcd: () => etcd({ endpoints, username: 'shop', password }),
    consul: () => consul({ endpoints, token: password }),
    zookeeper: () => zookeeper({ endpoints: ['127.0.0.1:1'], digest: `shop:${password}` }),
  }),
)('inspecting a coordinator on %s does not reveal its password', async (_, open) => {
  await using shared = open();
  expect(inspect(shared, { depth: null }) + JSON.stringify(shared)).not.toContain(password);
});
