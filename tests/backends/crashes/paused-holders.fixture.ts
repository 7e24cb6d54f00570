/**
 * Pauses processes that hold a lock and write to PostgreSQL, while others take over. Real causes of such pauses are
 * system sleep, a full garbage collection, or the migration of a virtual machine.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import pg from 'pg';

/** For each library, code that holds its lock around `work(signal, guard)`. Only Quorate can guard a transaction. */
const LOCKS = {
  quorate: `
    const { postgres } = await import('@quorate/engines/postgres');
    const shared = postgres(pool);
    const locked = (name, work) =>
      shared.lock(name, { ttlMs }).run((held) => work(held.signal, (tx) => held.guard(tx)));`,
  redlock: `
    const { Redis } = await import('ioredis');
    const { default: Redlock } = await import('redlock');
    const redis = new Redis(Number(process.env.REDIS_PORT));
    const redlock = new Redlock([redis], { retryCount: 0 });
    redlock.on('error', () => {});
    const locked = async (name, work) => {
      // Redlock counts the TTL from its first attempt, so a lease that it had waited for would already have expired.
      for (let hasBegun = false; !hasBegun; await setTimeout(50)) {
        const begin = (signal) => {
          hasBegun = true;
          return work(signal, () => {});
        };
        await redlock.using([name], ttlMs, begin).catch((error) => {
          if (error.name !== 'ExecutionError') throw error;
        });
      }
    };`,
  pg_advisory_lock: `
    const locked = async (name, work) => {
      const session = await pool.connect();
      await session.query('select pg_advisory_lock(hashtext($1))', [name]);
      await work(new AbortController().signal, () => {});
      await session.query('select pg_advisory_unlock(hashtext($1))', [name]);
      session.release();
    };`,
};

export type LockName = keyof typeof LOCKS;

/** The child's source. It reads "take NAME ROUND" and "end NAME", and prints "wrote NAME" and "ended NAME". */
const program = (lock: LockName, ttlMs: number): string => `
  import pg from 'pg';
  import { createInterface } from 'node:readline';
  import { setTimeout } from 'node:timers/promises';
  const pool = new pg.Pool({ max: 50 });
  const ttlMs = ${ttlMs};
  ${LOCKS[lock]}
  const ending = new Set();
  async function write(name, round, guard) {
    const tx = await pool.connect();
    try {
      await tx.query('begin');
      await guard(tx);
      await tx.query('insert into written values ($1, $2, $3)', [name, round, process.pid]);
      await tx.query('commit');
    } catch (error) {
      await tx.query('rollback');
      throw error;
    } finally {
      tx.release();
    }
  }
  async function take(name, round) {
    ending.delete(name);
    let hasWritten = false;
    const work = async (signal, guard) => {
      while (!ending.has(name)) {
        // Works out what to write, and looks whether it still may.
        await setTimeout(20);
        if (signal.aborted) break;
        await write(name, round, guard);
        hasWritten = true;
        console.log('wrote', name);
      }
    };
    // On a busy machine a lease may be over before anything is written.
    while (!hasWritten && !ending.has(name))
      await locked(name, work).catch((error) => {
        if (error.code !== 'lease-lost') throw error;
      });
    console.log('ended', name);
  }
  for await (const line of createInterface({ input: process.stdin })) {
    const [command, name, round] = line.split(' ');
    if (command === 'end') ending.add(name);
    else void take(name, Number(round));
  }`;

class ChildProgram {
  readonly process: ChildProcess;
  readonly #listeners = new Map<string, () => void>();
  readonly #exited: Promise<never>;

  constructor(lock: LockName, ttlMs: number, env: NodeJS.ProcessEnv) {
    const cwd = fileURLToPath(new URL('../..', import.meta.url));
    this.process = spawn(process.execPath, ['--input-type=module', '--eval', program(lock, ttlMs)], {
      cwd,
      env: { ...process.env, ...env },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    createInterface({ input: this.process.stdout! }).on('line', (line) => this.#listeners.get(line)?.());
    this.#exited = once(this.process, 'exit').then(() =>
      Promise.reject(new Error(`a process that uses ${lock} has exited`)),
    );
    this.#exited.catch(() => {});
  }

  send(line: string): void {
    this.process.stdin!.write(`${line}\n`);
  }

  /** Resolves the next time that the process prints the line. */
  untilPrinted(line: string): Promise<void> {
    return Promise.race([new Promise<void>((resolve) => this.#listeners.set(line, resolve)), this.#exited]);
  }

  async stop(): Promise<void> {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    const gone = once(this.process, 'exit');
    this.process.kill('SIGKILL');
    await gone;
  }
}

export interface PausedHolders {
  readonly rounds: number;
  /** Number of rounds in which the second process acquired the lock and wrote while the first was paused. */
  readonly takenOver: number;
  /** Number of rounds in which the first process wrote after the second had. */
  readonly stale: number;
}

export interface PausedHoldersOptions {
  readonly postgres: { readonly host: string; readonly port: number };
  readonly redisPort?: number;
  readonly ttlMs: number;
  readonly rounds: number;
  /** Number of rounds that run concurrently, each with its own lock. */
  readonly lanes: number;
}

/**
 * Runs the rounds and counts stale writes. PostgreSQL needs `track_commit_timestamp` on, because writes are ordered by
 * their commit times.
 */
export async function pauseHolders(lock: LockName, options: PausedHoldersOptions): Promise<PausedHolders> {
  const { postgres, redisPort, ttlMs, rounds, lanes } = options;
  const env = { PGHOST: postgres.host, PGPORT: String(postgres.port), PGUSER: 'postgres', REDIS_PORT: `${redisPort}` };
  const pool = new pg.Pool({ ...postgres, user: 'postgres' });
  await pool.query('drop table if exists written; create table written (name text, round int, pid int)');
  const second = new ChildProgram(lock, ttlMs, env);
  const firsts = Array.from({ length: lanes }, () => new ChildProgram(lock, ttlMs, env));
  let next = 0;
  let takenOver = 0;
  const run = async (first: ChildProgram, name: string): Promise<void> => {
    for (let round = next++; round < rounds; round = next++) {
      const begun = first.untilPrinted(`wrote ${name}`);
      first.send(`take ${name} ${round}`);
      await begun;
      // Vary where the pause hits: during the work, before the transaction, or inside it.
      await pause((7 * round) % 23);
      const ended = [first, second].map((machine) => machine.untilPrinted(`ended ${name}`));
      const replaced = second.untilPrinted(`wrote ${name}`).then(() => true);
      first.process.kill('SIGSTOP');
      second.send(`take ${name} ${round}`);
      if (await Promise.race([replaced, pause(2.5 * ttlMs, false)])) takenOver += 1;
      first.process.kill('SIGCONT');
      // Give the resumed process time to attempt a stale write.
      await pause(100);
      first.send(`end ${name}`);
      await ended[0];
      await replaced;
      second.send(`end ${name}`);
      await ended[1];
    }
  };
  try {
    await Promise.all(firsts.map((first, lane) => run(first, `lane${lane}`)));
    const { rows } = await pool.query(
      `with by_holder as (
        select round, pid, min(pg_xact_commit_timestamp(xmin)) as first, max(pg_xact_commit_timestamp(xmin)) as last from written group by round, pid
      )
      select count(distinct a.round)::int as stale from by_holder a join by_holder b on a.round = b.round and a.pid <> b.pid
      where a.pid <> $1 and a.last > b.first`,
      [second.process.pid],
    );
    return { rounds, takenOver, stale: rows[0].stale };
  } finally {
    await Promise.all([second, ...firsts].map((machine) => machine.stop()));
    await pool.end();
  }
}
