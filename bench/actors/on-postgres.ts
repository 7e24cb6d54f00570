/** Quorate's actors, and the transaction that an application would use without them. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { type ActorsOptions, startActors } from 'quorate/actors';
import { postgres } from 'quorate/engines/postgres';
import { killOnExit } from '../cleanup.ts';
import { CALLERS, type Contender, counter, drive, type Load } from './load.ts';

export const POOL_SIZE = 20;

export const poolOn = (port: number): pg.Pool =>
  new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', max: POOL_SIZE });

/** Starts `host.ts`, and resolves with its first message. */
export async function startHost(port: number, options: ActorsOptions, count?: number): Promise<[ChildProcess, number]> {
  const args = [String(port), JSON.stringify(options), ...(count === undefined ? [] : [String(count)])];
  const host = killOnExit(
    fork(fileURLToPath(new URL('host.ts', import.meta.url)), args, { execArgv: ['--expose-gc'] }),
  );
  const message = await new Promise<number>((resolve, reject) => {
    host.once('message', resolve).once('exit', (code) => reject(new Error(`a host exited with code ${code}`)));
  });
  return [host, message];
}

export async function stopHost(host: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  host.kill(signal);
  await once(host, 'exit');
}

/** Reads the counters from the table, not from the actors. */
export async function storedTotal(pool: pg.Pool, group: string, prefix: string): Promise<number> {
  const sum = `select sum((value::json -> 'state' ->> 'count')::int) from quorate_actor where name = $1 and starts_with(key, $2)`;
  return Number((await pool.query(sum, [group, `counter/${prefix}`])).rows[0].sum);
}

export async function tableTotal(pool: pg.Pool, table: string, { prefix }: Load): Promise<number> {
  return Number((await pool.query(`select sum(count) from ${table} where starts_with(id, $1)`, [prefix])).rows[0].sum);
}

export const quorateActors = (port: number, isRemote: boolean): Contender => ({
  name: isRemote ? 'Quorate, calls from another process' : 'Quorate',
  async open() {
    const [pool, group] = [poolOn(port), isRemote ? 'remote' : 'local'];
    const [host] = isRemote ? await startHost(port, { group }) : [];
    const actors = await startActors(postgres(pool), { counter }, { group, clientOnly: isRemote });
    return {
      run: (load) => drive(load, CALLERS, (id) => actors.counter(id).add()),
      total: ({ prefix }) => storedTotal(pool, group, prefix),
      async close() {
        await actors.close();
        if (host !== undefined) await stopHost(host);
        await pool.end();
      },
    };
  },
});

export const selectForUpdate = (port: number): Contender => ({
  name: 'SELECT … FOR UPDATE',
  async open() {
    const pool = poolOn(port);
    await pool.query('create table locked (id text primary key, count int not null)');
    const add = async (id: string): Promise<void> => {
      const client = await pool.connect();
      await client.query('begin');
      const { rows } = await client.query({
        name: 'lock',
        text: 'select count from locked where id = $1 for update',
        values: [id],
      });
      await client.query({
        name: 'store',
        text: 'update locked set count = $2 where id = $1',
        values: [id, rows[0].count + 1],
      });
      await client.query('commit');
      client.release();
    };
    const created = new Set<string>();
    return {
      async run(load) {
        const create = 'insert into locked select $1 || i, 0 from generate_series(0, $2 - 1) i';
        if (!created.has(load.prefix)) await pool.query(create, [load.prefix, load.actors]);
        created.add(load.prefix);
        return drive(load, CALLERS, add);
      },
      total: (load) => tableTotal(pool, 'locked', load),
      close: () => pool.end(),
    };
  },
});
