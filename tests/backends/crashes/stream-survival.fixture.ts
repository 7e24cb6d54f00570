/** Runs producers and consumers of a stream as real processes, and kills and stops the consumers. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Stream } from '@quorate/engines';
import { expect, onTestFinished } from 'vitest';

const WAIT = { timeout: 240_000, interval: 250 };
const PRODUCERS = 2;
const CALLERS = 4;
const CALLS = 150;
/** Each is caused by the first consumer that reaches its position. */
const FAULTS = { 100: 'SIGKILL', 250: 'SIGSTOP', 400: 'SIGKILL', 550: 'SIGSTOP' };

/**
 * - `async`: transactions that stay open for a random time, on PostgreSQL or MySQL.
 * - `sync`: SQLite's.
 * - `none`: the backend has no transactions, so there is no projection.
 */
type Transactions = 'async' | 'sync' | 'none';

export interface SurvivalOptions {
  readonly stream: Pick<Stream, 'name' | 'groups' | 'status'>;
  /** Source code that defines the coordinator `shared`. */
  readonly connect: string;
  readonly transactions: Transactions;
  /** Runs a query. The table `totals (name, total)` must have a row with 0 for each of the names `k0` to `k9`. */
  readonly query?: (sql: string) => Promise<readonly Record<string, unknown>[]>;
}

export const TOTALS: readonly string[] = [
  'create table totals (name varchar(9) primary key, total bigint not null)',
  `insert into totals values ${Array.from({ length: 10 }, (_, key) => `('k${key}', 0)`)}`,
];

const prelude = ({ connect, stream }: SurvivalOptions, directory: string): string => `
  import { existsSync, openSync, writeFileSync, writeSync } from 'node:fs';
  import { setTimeout as delay } from 'node:timers/promises';
  process.on('disconnect', () => process.exit());
  ${connect}
  const stream = shared.stream(${JSON.stringify(stream.name)}, { partitions: 4 });
  const directory = ${JSON.stringify(directory)};
  const logTo = (name) => { const file = openSync(directory + '/' + name, 'a'); return (value) => writeSync(file, JSON.stringify(value) + '\\n'); };`;

const APPEND: Record<Transactions, string> = {
  async: `shared.transaction(async (tx) => {
    await stream.append(events, { tx });
    await delay(Math.random() < 0.02 ? 500 : Math.random() * 20);
    rollBackSometimes();
  })`,
  sync: 'shared.transaction((db) => { shared.within(db).append(stream, events); rollBackSometimes(); })',
  none: 'stream.append(events)',
};

const producer = (transactions: Transactions, number: number): string => `
  const log = logTo('committed');
  const rollBackSometimes = () => { if (Math.random() < 0.25) throw 'roll back'; };
  await Promise.all(Array.from({ length: ${CALLERS} }, async (_, at) => {
    for (let call = 1; call <= ${CALLS}; call++) {
      const events = [{ key: 'k' + Math.floor(Math.random() * 10), body: { caller: ${number * CALLERS} + at, call } }];
      await ${APPEND[transactions]}.then(() => log(events[0]), (error) => { if (error !== 'roll back') throw error; });
    }
  }));
  process.exit(0);`;

/** A process that is stopped in a SQLite transaction blocks all others, so it is stopped just before. */
const PROJECT: Record<Transactions, string> = {
  async: `await batch.transaction(async (tx) => {
    await cause(events, 'SIGSTOP');
    for (const event of events) await tx.query(add(event));
    await cause(events, 'SIGKILL');
  });`,
  sync: `await cause(events, 'SIGSTOP');
  await batch.transaction((db) => { for (const event of events) db.exec(add(event)); void cause(events, 'SIGKILL'); });`,
  none: `await cause(events, 'SIGSTOP'); await cause(events, 'SIGKILL');`,
};

const consumer = (transactions: Transactions): string => `
  const [log, faults] = [logTo('delivered'), ${JSON.stringify(FAULTS)}];
  const add = ({ key, body }) => 'update totals set total = total + ' + body.call + " where name = '" + key + "'";
  async function cause(events, signal) {
    const position = events.find(({ position }) => faults[position] === signal)?.position;
    if (position === undefined || existsSync(directory + '/' + position)) return;
    writeFileSync(directory + '/' + position, '');
    if (signal === 'SIGSTOP') await new Promise((resolve) => process.send(position, resolve));
    process.kill(process.pid, signal);
  }
  const options = { ttlMs: 2000, pollMs: 100, retryDelayMs: () => 100, attemptsMax: 1000, sizeMax: 20 };
  stream.consume('log', ({ key, body, position }) => log({ key, body, position }), options);
  stream.consumeBatches('totals', async (events, batch) => { ${PROJECT[transactions]} }, options);`;

interface Logged {
  readonly key: string;
  readonly body: { readonly caller: number; readonly call: number };
  readonly position: number;
}

export async function surviveFaults(options: SurvivalOptions): Promise<void> {
  const { stream, transactions, query } = options;
  const directory = mkdtempSync(join(tmpdir(), 'quorate-stream-'));
  const children: ChildProcess[] = [];
  onTestFinished(() => {
    for (const child of children) child.removeAllListeners('exit').kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  const start = (program: string): ChildProcess => {
    const args = ['--no-warnings', '--input-type=module', '-e', prelude(options, directory) + program];
    const cwd = fileURLToPath(new URL('.', import.meta.url));
    children.push(spawn(process.execPath, args, { cwd, stdio: ['ignore', 'inherit', 'inherit', 'ipc'] }));
    return children.at(-1)!;
  };
  const [exits, resumed] = [[] as unknown[], [] as Promise<void>[]];
  /** It continues as a former owner, after another consumer has passed its batch. */
  const resume = async (child: ChildProcess, position: number): Promise<void> => {
    await expect.poll(async () => (await stream.groups()).at(-1)?.position, WAIT).toBeGreaterThanOrEqual(position);
    child.kill('SIGCONT');
  };
  const startConsumer = (): void => {
    const child = start(consumer(transactions));
    child.on('message', (position) => resumed.push(resume(child, position as number)));
    child.on('exit', (code, signal) => exits.push(signal ?? code) && signal === 'SIGKILL' && startConsumer());
  };
  for (let count = 0; count < 3; count++) startConsumer();
  const producers = Array.from({ length: PRODUCERS }, (_, number) => start(producer(transactions, number)));
  const codes = await Promise.all(producers.map(async (child) => (await once(child, 'exit'))[0]));
  expect(codes, 'how the producers have exited').toEqual([0, 0]);
  await expect.poll(async () => (await stream.groups()).map(({ lag }) => lag), WAIT).toEqual([0, 0]);
  await Promise.all(resumed);
  // A consumer stores or gives up its batches before it exits, so a former owner has tried to commit by then.
  const running = children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
  expect({ exits, stops: resumed.length }).toEqual({ exits: ['SIGKILL', 'SIGKILL'], stops: 2 });
  await Promise.all(running.map((child) => child.kill('SIGTERM') && once(child, 'exit')));

  const linesOf = (name: string): Logged[] =>
    readFileSync(join(directory, name), 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  const idOf = ({ body }: Logged): string => `${body.caller} ${body.call}`;
  const committed = linesOf('committed');
  const firsts = [...new Map(linesOf('delivered').map((event) => [event.position, event])).values()];
  expect(firsts.map(idOf).toSorted(), 'the delivered events').toEqual(committed.map(idOf).toSorted());
  const keys = Array.from({ length: 10 }, (_, key) => `k${key}`);
  const isSorted = (numbers: number[]): boolean => numbers.every((number, at) => at === 0 || number > numbers[at - 1]!);
  for (const key of keys) {
    const own = firsts.filter((event) => event.key === key);
    expect(isSorted(own.map(({ position }) => position)), `the positions of ${key} increase`).toBe(true);
    for (let caller = 0; caller < PRODUCERS * CALLERS; caller++)
      expect(
        isSorted(own.flatMap(({ body }) => (body.caller === caller ? [body.call] : []))),
        `the order of ${key}`,
      ).toBe(true);
  }
  if (query === undefined) return;
  const totals = (await query('select total from totals order by name')).map(({ total }) => Number(total));
  const totalOf = (key: string): number =>
    committed.reduce((sum, event) => sum + (event.key === key ? event.body.call : 0), 0);
  expect(totals, 'the projection').toEqual(keys.map(totalOf));
}
