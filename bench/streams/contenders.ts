/** Quorate and its peers on PostgreSQL. All of them commit with `synchronous_commit = on`. */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type pg from 'pg';
import { postgres } from 'quorate/engines/postgres';

export const PEERS_FOLDER: string | undefined = process.env['QUORATE_STREAM_PEERS'];
export const BATCH = 1000;
const PARTITIONS = 16;
const POLL_MS = 20;

export interface Body {
  readonly n: number;
  /** Asks a consumer in another process to report when it handles the event. */
  readonly isTimed?: true;
}

/** One event log in an empty database. */
export interface EventLog {
  append(key: string, body: Body, isTransactional: boolean): Promise<unknown>;
  /** Stores the events with the numbers after `from` up to `to`, with bulk SQL. Both are multiples of 16. */
  fill(from: number, to: number): Promise<unknown>;
  /** Consumes in batches until `signal` aborts, and stores the group's position after each. */
  consume(group: string, onEvent: (body: Body) => void, signal: AbortSignal, after?: number): Promise<unknown>;
  close(): Promise<unknown>;
}

export interface Contender {
  readonly name: string;
  open(pool: pg.Pool, url: string): Promise<EventLog>;
}

const series = (from: number, to: number): string => `generate_series(${from + 1}, ${to}) n`;
const BODY = `'{"n":' || n || ',"type":"paid","total":20}'`;
const peerFile = (path: string): string => join(resolve(PEERS_FOLDER!), 'node_modules', path);

export async function inTransaction(pool: pg.Pool, work: (tx: pg.PoolClient) => Promise<unknown>): Promise<void> {
  const tx = await pool.connect();
  try {
    await tx.query('begin');
    await work(tx);
    await tx.query('commit');
  } finally {
    tx.release();
  }
}

/** The cheapest consumer that a peer allows: its own read, and one write of the position per batch. */
function polling(
  pool: pg.Pool,
  read: (after: number) => Promise<readonly [last: number, bodies: Body[]]>,
): EventLog['consume'] {
  const store = 'insert into public.positions values ($1, $2) on conflict (name) do update set position = $2';
  return async (group, onEvent, signal, from = 0) => {
    for (let after = from; !signal.aborted;) {
      const [last, bodies] = await read(after);
      for (const body of bodies) onEvent(body);
      if (bodies.length > 0) await pool.query(store, [group, last]);
      if (bodies.length < BATCH) await delay(POLL_MS);
      after = last;
    }
  };
}

const POSITIONS = 'create table public.positions (name text primary key, position bigint)';

const emmett: Contender = {
  name: 'Emmett',
  async open(pool, url) {
    const module = await import(pathToFileURL(peerFile('@event-driven-io/emmett-postgresql/dist/index.js')).href);
    // The migration leaves a statement timeout on its connection, so it gets a pool of its own.
    const migrating = module.getPostgreSQLEventStore(url);
    await migrating.schema.migrate();
    await migrating.close();
    const store = module.getPostgreSQLEventStore(url, {
      connectionOptions: { pool },
      schema: { autoMigration: 'None' },
    });
    await pool.query(POSITIONS);
    // Its reads sort by these columns, for which it has no index of its own.
    await pool.query('create index on emt_messages (transaction_id, global_position)');
    return {
      // It always uses a transaction.
      append: (key, data) => store.appendToStream(`order-${key}`, [{ type: 'paid', data }]),
      fill: (from, to) =>
        pool.query(`insert into emt_messages (stream_position, transaction_id, stream_id, message_schema_version, message_id,
          message_type, message_data, message_metadata)
        select n / 1024, pg_current_xact_id(), 'order-k' || n % 1024, '1', gen_random_uuid(), 'paid', (${BODY})::jsonb, '{}'
        from ${series(from, to)}`),
      consume: polling(pool, async (after) => {
        const execute = { query: (sql: string) => pool.query(sql) };
        const page = await module.readMessagesBatch(execute, { after: BigInt(after), batchSize: BATCH });
        return [Number(page.currentGlobalPosition), page.messages.map(({ data }: { data: Body }) => data)];
      }),
      close: async () => {},
    };
  },
};

const messageDb: Contender = {
  name: 'message-db',
  async open(pool) {
    for (const folder of ['schema', 'extensions', 'tables', 'types', 'functions', 'indexes']) {
      const path = peerFile(`@eventide/message-db/database/${folder}`);
      for (const file of readdirSync(path)) await pool.query(readFileSync(join(path, file), 'utf8'));
    }
    await pool.query(POSITIONS);
    const write = (client: pg.Pool | pg.PoolClient, key: string, body: Body): Promise<unknown> =>
      client.query("select write_message($1, $2, 'paid', $3)", [randomUUID(), `order-${key}`, JSON.stringify(body)]);
    return {
      append: (key, body, isTransactional) =>
        isTransactional ? inTransaction(pool, (tx) => write(tx, key, body)) : write(pool, key, body),
      fill: (from, to) =>
        pool.query(`insert into messages (position, stream_name, type, data)
          select n / 1024, 'order-k' || n % 1024, 'paid', (${BODY})::jsonb from ${series(from, to)}`),
      consume: polling(pool, async (after) => {
        const { rows } = await pool.query("select * from get_category_messages('order', $1, $2)", [after + 1, BATCH]);
        return [Number(rows.at(-1)?.global_position ?? after), rows.map(({ data }) => JSON.parse(data))];
      }),
      close: async () => {},
    };
  },
};

export const quorate: Contender = {
  name: 'Quorate',
  async open(pool) {
    const shared = postgres(pool, { handleSignals: false });
    await shared.prepare();
    const stream = shared.stream<Body>('orders', { partitions: PARTITIONS });
    return {
      append: (key, body, isTransactional) =>
        isTransactional
          ? inTransaction(pool, (tx) => stream.append([{ key, body }], { tx }))
          : stream.append([{ key, body }]),
      async fill(from, to) {
        await pool.query(`select quorate_stream_insert('orders', ids, null, keys, hashes, '', bodies, null, ${PARTITIONS}) from (
          select string_agg(lpad(to_hex(n), 24, '0'), ' ' order by n) as ids, array_agg('k' || n % 1024 order by n)::text as keys,
            array_agg(n % 1024 order by n)::text as hashes, string_agg(${BODY}, chr(1) order by n) as bodies
          from ${series(from, to)} group by n / 1000 order by n / 1000) pages`);
        await stream.status();
      },
      async consume(group, onEvent, signal, after = 0) {
        const handler = (events: readonly { body: Body }[]): void => {
          for (const { body } of events) onEvent(body);
        };
        const from = after === 0 ? 'earliest' : after + 1;
        const consumer = stream.consumeBatches(group, handler, { from, sizeMax: BATCH, concurrentMax: 4 });
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        await consumer.stop();
      },
      close: () => shared.close(),
    };
  },
};

export const CONTENDERS: readonly Contender[] = PEERS_FOLDER === undefined ? [quorate] : [messageDb, emmett, quorate];
