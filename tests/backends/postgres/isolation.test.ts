/** Tests the transaction checkers against a database whose isolation levels are well understood. */
import {
  type BankTransaction,
  checkBank,
  checkListAppend,
  explainAnomalies,
  type ListAppendTransaction,
  type ListOperation,
} from '@quorate/sim/check';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const CLIENTS = 5;
const ACCOUNTS = [0, 1, 2, 3];
/** serialization_failure, deadlock_detected, and check_violation for an overdraft. */
const ROLLED_BACK = ['40001', '40P01', '23514'];
const below = (bound: number): number => Math.floor(Math.random() * bound);

describe.skipIf(programs === undefined)('histories recorded from PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  let sequence = 0;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, ['deadlock_timeout=10ms']);
    pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  async function transact(client: number, level: string, work: (connection: pg.PoolClient) => Promise<void>) {
    const connection = await pool.connect();
    const call = sequence++;
    try {
      await connection.query(`begin isolation level ${level}`);
      await work(connection);
      await connection.query('commit');
      return { client, call, return: sequence++, outcome: 'committed' as const };
    } catch (error) {
      await connection.query('rollback');
      if (!ROLLED_BACK.includes((error as pg.DatabaseError).code ?? '')) throw error;
      return { client, call, return: sequence++, outcome: 'aborted' as const };
    } finally {
      connection.release();
    }
  }

  async function record<T>(next: (client: number) => Promise<T>): Promise<T[]> {
    const history: T[] = [];
    const run = async (client: number): Promise<void> => {
      while (history.length < 200) history.push(await next(client));
    };
    await Promise.all(Array.from({ length: CLIENTS }, (_, client) => run(client)));
    return history;
  }

  async function listAppend(level: string): Promise<ListAppendTransaction[]> {
    await pool.query('drop table if exists lists; create table lists (key int primary key, list int[])');
    const append =
      'insert into lists values ($1, array[$2::int]) on conflict (key) do update set list = lists.list || $2::int';
    return record(async (client) => {
      const operations: ListOperation[] = [];
      const recorded = await transact(client, level, async (connection) => {
        for (let step = 0; step < 3; step += 1) {
          const key = below(5);
          if (below(2) === 0) {
            const element = sequence++;
            operations.push({ kind: 'append', key, element });
            await connection.query(append, [key, element]);
          } else {
            const { rows } = await connection.query('select list from lists where key = $1', [key]);
            operations.push({ kind: 'read', key, list: rows[0]?.list ?? [] });
          }
        }
      });
      return { ...recorded, operations };
    });
  }

  async function bank(level: string): Promise<BankTransaction[]> {
    await pool.query(`drop table if exists accounts;
      create table accounts (id int primary key, balance int check (balance >= 0));
      insert into accounts select id, 25 from generate_series(0, 3) id`);
    return record(async (client): Promise<BankTransaction> => {
      if (below(2) === 0) {
        const balances: Record<string, number> = {};
        const recorded = await transact(client, level, async (connection) => {
          for (const id of ACCOUNTS)
            balances[id] = (await connection.query('select balance from accounts where id = $1', [id])).rows[0].balance;
        });
        return { ...recorded, kind: 'read', balances };
      }
      const transfer = { kind: 'transfer' as const, from: below(4), to: below(4), amount: 1 + below(5) };
      const recorded = await transact(client, level, async (connection) => {
        const add = 'update accounts set balance = balance + $2 where id = $1';
        await connection.query(add, [transfer.from, -transfer.amount]);
        await connection.query(add, [transfer.to, transfer.amount]);
      });
      return { ...recorded, ...transfer };
    });
  }

  test('are valid at serializable', async () => {
    const lists = await listAppend('serializable');
    expect(lists.filter(({ outcome }) => outcome === 'committed').length).toBeGreaterThan(10);
    expect(explainAnomalies(lists, checkListAppend(lists))).toBe('');
    const transfers = await bank('serializable');
    expect(explainAnomalies(transfers, checkBank(transfers, { total: 100 }))).toBe('');
  });

  test('show read skew at read committed, but none of the anomalies that it prevents', async () => {
    const kinds = new Set<string>();
    while (!kinds.has('G-single'))
      for (const { kind } of checkListAppend(await listAppend('read committed')).anomalies) kinds.add(kind);
    while (!kinds.has('wrong-total'))
      for (const { kind } of checkBank(await bank('read committed'), { total: 100 }).anomalies) kinds.add(kind);
    expect([...kinds].filter((kind) => /^(?:G0|G1|incompatible|duplicate|unwritten|negative)/.test(kind))).toEqual([]);
  });
});
