/** Opens queues, actors, key-value transactions, cells and services on each backend that had them. */
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import pg from 'pg';
import { connect } from 'quorate';
import { postgres as postgresBackend } from 'quorate/engines/postgres';
import { quorate as quorateBackend } from 'quorate/engines/quorate';
import { redis as redisBackend } from 'quorate/engines/redis';
import { runPart, sameAsRecorded, together, until } from '../support/checks.mjs';
import { newDatabase, quorate, serverUrl, startCluster } from '../support/servers.mjs';
import { actors } from './actors.mjs';
import { cells } from './cells.mjs';
import { kv } from './kv.mjs';
import { queues } from './queues.mjs';
import { registry, SERVICE_PORT } from './registry.mjs';
import { serve } from './serve.mjs';

async function postgres(directory, facts) {
  const pool = new pg.Pool({
    connectionString: await newDatabase('dumped', readFileSync(`${directory}/dump.sql`, 'utf8')),
  });
  const shared = await postgresBackend(pool);
  await shared.prepare();
  await together(
    queues(shared, facts),
    actors(shared),
    kv(shared.kv(), facts),
    cells(shared, pool, directory, facts.cells),
  );
  await shared.close();
  await pool.end();
}

/** The backup was taken from the cluster, and is restored to PostgreSQL. */
async function backup(directory, facts) {
  const connectionString = await newDatabase('restored');
  await quorate(['kv', 'restore', `${directory}/kv.backup`, '--engine', connectionString]);
  const pool = new pg.Pool({ connectionString });
  const shared = await postgresBackend(pool);
  await together(kv(shared.kv(), { ...facts, hasTexts: true, areStampsNew: true }));
  await shared.close();
  await pool.end();
}

async function redis(_, facts) {
  const client = new Redis(serverUrl);
  const shared = await redisBackend(client);
  await together(queues(shared, facts), actors(shared));
  await shared.close();
  client.disconnect();
}

async function cluster(directory, facts) {
  // The service answers health checks only if they are the registered ones.
  const service = await serve(SERVICE_PORT, ({ method, url, headers }, response) =>
    response.writeHead(`${method} ${url} ${headers['x-check']}` === 'POST /health?full=1 stored' ? 429 : 404).end(),
  );
  const dev = await startCluster(`${directory}/data`, 35600);
  try {
    const client = await connect(dev.endpoints);
    const shared = await quorateBackend(client);
    const ranges = async () => {
      await until('both ranges', () => client.kv().getMany([['accounts'], ['savings']]));
      sameAsRecorded('the ranges', await client.ranges.status(), { ranges: facts.ranges });
      await kv(client.kv(), { ...facts, hasTexts: true });
    };
    await together(queues(shared, facts), actors(shared), ranges(), registry(dev));
    await shared.close();
    await client.close();
  } finally {
    await dev.kill();
    service.close();
  }
}

await runPart({ postgres, backup, redis, cluster });
