/** A process of the last release and one of this build share a queue. `QUORATE_RELEASE_DIR` is its built checkout. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ProcessCluster } from '../../chaos/process-cluster.ts';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from './redis-server.fixture.ts';

const release = process.env['QUORATE_RELEASE_DIR'];
if (release === undefined) console.log('skipped: QUORATE_RELEASE_DIR is not set (.ci/full builds the release)');

const JOBS = 600;
const WAIT = { timeout: 120_000, interval: 50 };

/**
 * Adds its share of the jobs when told to, and prints each attempt. A tenth of the jobs fail once. Only the new build
 * uses chosen ids and logs.
 */
const program = (connect: string, build: 'old' | 'new'): string => `
  ${connect}
  await shared.prepare();
  const queue = shared.queue('mixed');
  const say = (event) => console.log(JSON.stringify(event));
  queue.work(async ({ data, attempt, log }) => {
    log?.('started');
    await new Promise((resolve) => setTimeout(resolve, 5));
    if (data.number % 10 === 0 && attempt === 1) throw new Error('try again');
    say({ ...data, by: '${build}', at: String(process.hrtime.bigint()) });
  }, { retryDelayMs: () => 1, pollMs: 20, concurrentMax: 4, ttlMs: 60000 });
  process.stdin.once('data', async () => {
    const kinds = [
      {},
      { key: 'ordered ${build}' },
      { key: 'tenant', keyConcurrentMax: 3, priority: 5 },
      { key: 'tenant', keyConcurrentMax: 3, priority: -5 },
      { delayMs: 50 },
    ];
    for (let first = 0; first < ${JOBS}; first += 50)
      await queue.addMany(Array.from({ length: 50 }, (_, index) => {
        const number = first + index;
        const identity = number % 7 === 0 ? { dedupeKey: '${build} ' + number } : '${build}' === 'new' ? { id: 'job ' + number } : {};
        return { data: { from: '${build}', number }, ...kinds[number % 5], ...identity };
      }));
    while ((await queue.counts()).completed < ${2 * JOBS}) await new Promise((resolve) => setTimeout(resolve, 50));
    const { jobs } = await queue.list('completed', { limit: 1000 });
    say({ counts: await queue.counts(), errors: [...new Set(jobs.flatMap(({ error }) => error ?? []))] });
  });
  say({ isReady: true });`;

interface Event {
  readonly from?: string;
  readonly number: number;
  readonly by: string;
  readonly at: string;
  readonly counts?: object;
  readonly isReady?: true;
}

async function expectEveryJobOnce(connect: string): Promise<void> {
  const events: Event[] = [];
  const children: ChildProcess[] = [];
  // The old process creates the tables, and the new one upgrades them while the old one runs.
  for (const [build, cwd] of [
    ['old', release!],
    ['new', fileURLToPath(new URL('../../..', import.meta.url))],
  ] as const) {
    const child = spawn(process.execPath, ['--input-type=module', '-e', program(connect, build)], {
      cwd,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    onTestFinished(async () => {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    });
    createInterface(child.stdout).on('line', (line) => events.push(JSON.parse(line)));
    children.push(child);
    await vi.waitUntil(() => events.filter(({ isReady }) => isReady).length === children.length, WAIT);
  }
  for (const { stdin } of children) stdin!.write('go\n');
  const hasCrashed = (): boolean => children.some(({ exitCode }) => exitCode !== null);
  await vi.waitUntil(() => hasCrashed() || events.filter(({ counts }) => counts).length === 2, WAIT);

  const summary = {
    counts: { completed: 2 * JOBS, waiting: 0, delayed: 0, running: 0, dead: 0 },
    errors: ['try again'],
  };
  expect(events.filter(({ counts }) => counts)).toMatchObject([summary, summary]);
  const runs = events.filter(({ from }) => from).sort((a, b) => Number(BigInt(a.at) - BigInt(b.at)));
  const numbers = Array.from({ length: JOBS }, (_, number) => number);
  for (const build of ['old', 'new']) {
    const own = runs.filter(({ from }) => from === build);
    expect(
      own.map(({ number }) => number).sort((a, b) => a - b),
      `the jobs from the ${build} process`,
    ).toEqual(numbers);
    expect(
      own.map(({ number }) => number).filter((number) => number % 5 === 1),
      'its ordered key',
    ).toEqual(numbers.filter((number) => number % 5 === 1));
    expect(new Set(own.map(({ by }) => by)), 'the processes that ran them').toEqual(new Set(['old', 'new']));
  }
}

describe.skipIf(release === undefined)('the last release and this build share a queue', { timeout: 300_000 }, () => {
  test('on PostgreSQL', async () => {
    const server = await PostgresServer.start(postgresPrograms()!);
    onTestFinished(() => server.stop());
    await expectEveryJobOnce(`import pg from 'pg'; import { postgres } from '@quorate/engines/postgres';
      const shared = postgres(new pg.Pool({ host: '${server.host}', port: ${server.port}, user: 'postgres' }), { onWarning() {} });`);
  });

  test('on Redis', async () => {
    const server = await RedisServer.start(redisPrograms()[0]!);
    onTestFinished(() => server.stop());
    await expectEveryJobOnce(`import { Redis } from 'ioredis'; import { redis } from '@quorate/engines/redis';
      const shared = redis(new Redis(${server.port}, '${server.host}'), { onWarning() {} });`);
  });

  test('on a Quorate node', async () => {
    await using cluster = await ProcessCluster.start(1);
    await expectEveryJobOnce(`import { connect } from 'quorate'; import { quorate } from '@quorate/engines/quorate';
      const shared = quorate(await connect({ endpoints: '127.0.0.1:${cluster.nodes[0]!.port}' }), { onWarning() {} });`);
  });
});
