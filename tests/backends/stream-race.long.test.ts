/** Twenty processes withdraw from one account through `expectedVersion`, and some are killed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { openBackend, type StreamEvent } from '@quorate/engines';
import { createConnection } from 'mysql2/promise';
import { describe, expect, onTestFinished, test } from 'vitest';
import { mysqlOrSkipped } from '../servers/installed.fixture.ts';
import { MysqlServer } from '../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';

const PROCESSES = 20;
const DEPOSIT = 121;
const AMOUNT = 3;
/** A process is killed whenever this many more withdrawals have been acknowledged. */
const KILL_EVERY = 6;

/** Prints a line when it is ready, for each conflict, for each withdrawal, and before a commit. */
const withdrawer = (url: string, number: number, hasTransactions: boolean): string => `
  import { once } from 'node:events';
  import { writeSync } from 'node:fs';
  import { openBackend } from '@quorate/engines';
  const shared = await openBackend(${JSON.stringify(url)}, { onWarning() {} });
  const accounts = shared.stream('accounts', { versioned: true, timeoutMs: 30_000 });
  const print = (line) => writeSync(1, line + '\\n');
  print('ready');
  await once(process.stdin, 'data');
  process.stdin.on('end', () => process.exit(1));
  let balance = 0;
  let last;
  for (let attempt = 0; ; attempt++) {
    for await (last of accounts.read({ key: 'ann', after: last })) balance += last.body;
    if (balance < ${AMOUNT}) process.exit(0);
    const id = '${number}-' + attempt;
    const append = (tx) => accounts.append([{ id, key: 'ann', body: -${AMOUNT} }], { expectedVersion: last.version, tx });
    const within = async (tx) => {
      await append(tx);
      print('committing');
      await new Promise((resolve) => setTimeout(resolve, 20));
    };
    try {
      await (${hasTransactions && number % 2 === 0} ? shared.transaction(within) : append());
      print('stored ' + id);
    } catch (error) {
      if (error.reason !== 'version-conflict') throw error;
      print('refused ' + id);
    }
  }`;

async function race(url: string, hasTransactions: boolean): Promise<void> {
  await using shared = await openBackend(url, { onWarning() {} });
  const accounts = shared.stream<number>('accounts', { versioned: true });
  await accounts.append([{ key: 'ann', body: DEPOSIT }], { expectedVersion: 0 });

  const ids = { stored: [] as string[], refused: [] as string[] };
  const children: ChildProcess[] = [];
  let ready = 0;
  let kills = 0;
  onTestFinished(() => {
    for (const child of children) child.kill('SIGKILL');
  });
  const onLine = (child: ChildProcess, [kind, id]: string[]): void => {
    if (kind === 'ready' && ++ready === PROCESSES) for (const each of children) each.stdin!.write('start');
    if (kind === 'stored' || kind === 'refused') ids[kind].push(id!);
    // The victim holds the key in a transaction, or is about to send its next request. One process can win many times
    // in a row, so there may be no such transaction.
    const overdue = ids.stored.length - (kills + 1) * KILL_EVERY;
    const isVictim = kind === 'committing' || !hasTransactions || kills % 2 === 1 || overdue >= 2;
    if (overdue < 0 || !isVictim || child.killed) return;
    kills += 1;
    child.kill('SIGKILL');
  };
  for (let number = 0; number < PROCESSES; number++) {
    const args = ['--no-warnings', '--input-type=module', '-e', withdrawer(url, number, hasTransactions)];
    const cwd = fileURLToPath(new URL('.', import.meta.url));
    const child = spawn(process.execPath, args, { cwd, stdio: ['pipe', 'pipe', 'inherit'] });
    createInterface(child.stdout).on('line', (line) => onLine(child, line.split(' ')));
    children.push(child);
  }
  const endings = await Promise.all(children.map((child) => once(child, 'close')));
  expect(endings.filter(([status, signal]) => status !== 0 && signal !== 'SIGKILL')).toEqual([]);

  const events: StreamEvent<number>[] = [];
  for await (const event of accounts.read({ key: 'ann' })) events.push(event);
  const stored = new Set(events.map(({ id }) => id));
  // Every event after the first is a withdrawal, so the last balance is the lowest.
  expect(events.reduce((balance, { body }) => balance + body, 0)).toBe(DEPOSIT % AMOUNT);
  expect(events.map(({ version }) => version)).toEqual(events.map((_, index) => index + 1));
  expect([ids.stored.filter((id) => !stored.has(id)), ids.refused.filter((id) => stored.has(id))]).toEqual([[], []]);
  expect(Math.min(kills, ids.refused.length)).toBeGreaterThanOrEqual(3);
}

describe('withdrawals that race, with kills, never overdraw an account', { timeout: 240_000 }, () => {
  const programs = postgresPrograms();
  const [redisProgram] = redisPrograms();

  test.skipIf(programs === undefined)('on PostgreSQL', async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    await race(`postgres://postgres@${server.host}:${server.port}/postgres`, true);
  });

  test.each(mysqlOrSkipped())('on $name', async (program) => {
    const server = await MysqlServer.start(program);
    onTestFinished(() => server.stop());
    const connection = await createConnection({ host: server.host, port: server.port, user: 'root' });
    await connection.query('create database bank').finally(() => connection.end());
    await race(`mysql://root@${server.host}:${server.port}/bank`, true);
  });

  test.skipIf(redisProgram === undefined)('on Redis', async () => {
    const server = await RedisServer.start(redisProgram!);
    onTestFinished(() => server.stop());
    await race(`redis://${server.host}:${server.port}`, false);
  });
});
