import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { openBackend } from '@quorate/engines';
import { describe, expect, onTestFinished, test } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { newPath } from './database.fixture.ts';

const start = (...args: string[]) => promisify(execFile)(process.execPath, [COMMAND, ...args]);
const quorate = async (...args: string[]): Promise<string> => (await start(...args)).stdout;

describe('SQLite by URL', () => {
  test('openBackend() creates the file, and the command line and the dashboard read it', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url);
    await shared.queue('emails').add('a');
    await shared.kv().set(['greeting'], 'hello');
    expect(JSON.parse(await quorate('queues', '--json', '--engine', url))).toMatchObject({ name: 'emails' });
    expect(await quorate('kv', 'get', 'greeting', '--engine', url)).toContain('hello');
    expect(await quorate('problems', '--json', '--engine', url)).toBe('');
    await shared.queue('emails').pause();
    await expect(quorate('problems', '--engine', url)).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/warning +queue +emails +1 job waiting while paused/),
    });
    expect(await quorate('problems', 'error', '--json', '--engine', url)).toBe('');
    const running = start('dashboard', '--port', '0', '--engine', url);
    onTestFinished(() => void running.child.kill('SIGKILL'));
    const address = await new Promise<string>((resolve) => running.child.stdout!.once('data', resolve));
    const response = await fetch(`${address.split('\n')[0]}&api=view&section=queues`, {
      headers: { 'x-quorate-dashboard': '1' },
    });
    expect(await response.text()).toContain('emails');
    running.child.kill('SIGTERM');
    await running;
  });

  test('quorate status shows the instances and problems of the database, and fails on an error', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url, { onWarning() {} });
    const env = { ...process.env, QUORATE_ENGINE: url, QUORATE_ENDPOINTS: undefined };
    const { stdout } = await promisify(execFile)(process.execPath, [COMMAND, 'status'], { env });
    expect(stdout).toBe('sqlite: 0 instances with background work, 0 problems\n');

    const queue = shared.queue('hooks');
    queue.work(() => Promise.reject(new Error('down')), { attemptsMax: 1 });
    const status = async (): Promise<unknown> => JSON.parse(await quorate('status', '--json', '--engine', url));
    await expect
      .poll(status, { timeout: 30_000 })
      .toMatchObject({ engine: 'sqlite', instances: [{ pid: process.pid, running: 0 }], problems: [] });

    await queue.result(await queue.add(1)).catch(() => {});
    await expect(quorate('status', '--engine', url)).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringMatching(
        /^sqlite: 1 instance with background work, 1 problem\n\nHOST .*\nerror +queue +hooks /s,
      ),
    });
  });

  test('the command line prints the history of a queue and its errors', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url, { onWarning() {} });
    const queue = shared.queue('hooks');
    await queue.addMany([{ data: 1 }, { data: 2 }]);
    await queue.work(({ data }) => Promise.reject(new Error(`no user ${data}`)), { attemptsMax: 1 }).stopWhenEmpty();
    const run = (...args: string[]): Promise<string> => quorate('stats', ...args, '--engine', url);
    const [totals, days, errors] = await Promise.all([
      run(),
      run('queue/hooks', '--since', '7d', '--interval', '1d', '--json'),
      run('errors', 'queue/hooks'),
    ]);
    expect(totals).toMatch(/^queue\/hooks +2 +0 +0 +2 +- /m);
    expect(days.trim().split('\n')).toHaveLength(8);
    const group = /^([\da-f]{16}) +0 +2 .* no user \*$/m.exec(errors)![1]!;
    const redrive = ['queues', 'redrive', 'hooks', '--all', '--error-group', group, '--engine', url];
    expect(await quorate(...redrive)).toContain('requeued 2 dead letters');
  });

  test('the command line refuses a used id, and lists and redrives dead letters by key', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url, { onWarning() {} });
    const run = (...args: string[]): Promise<string> => quorate('queues', ...args, '--engine', url);
    const queue = shared.queue('hooks');
    await queue.addMany(['a', 'b'].map((key) => ({ data: 1, id: `to ${key}`, key })));
    await queue.work(() => Promise.reject(new Error('down')), { attemptsMax: 1 }).stopWhenEmpty();
    const [listed] = await Promise.all([
      run('hooks', '--key', 'a', '--json'),
      expect(run('add', 'hooks', '2', '--id', 'to a')).rejects.toThrow('other content'),
      run('add', 'hooks', '2', '--id', 'to a', '--when-used', 'ignore'),
    ]);
    expect(JSON.parse(listed)).toMatchObject({ id: 'to a', state: 'dead', holdsKey: true });
    expect(await run('redrive', 'hooks', '--all', '--key', 'a')).toContain('requeued 1 dead letter');
    expect((await queue.list('dead')).jobs).toMatchObject([{ id: 'to b' }]);
  });

  test('the command line lists jobs and runs by their end', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url);
    const ids = async (...args: string[]): Promise<string[]> =>
      (await quorate(...args, '--json', '--engine', url)).match(/(?<="id":")\w+/g) ?? [];
    const [queue, workflow] = [shared.queue('hooks'), shared.workflow('orders', async () => {})];
    for (const id of ['a', 'b', 'c']) await Promise.all([queue.add(1, { id }), workflow.start(id)]);
    for (const id of ['c', 'a', 'b']) {
      await Promise.all([queue.cancel(id), workflow.cancel(id)]);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    const since = (await queue.get('a'))!.finishedAt!.toISOString();
    const [jobs, runs] = await Promise.all([
      ids('queues', 'hooks', '--finished-since', since, '--reverse'),
      ids('workflows', 'list', 'orders', '--finished-since', '1h', '--order-by', 'finished'),
      expect(ids('queues', 'cancel', 'hooks', '--all', '--finished-since', '1h')).rejects.toThrow('applies only to'),
    ]);
    expect([jobs.join(''), runs.join('')]).toEqual(['ab', 'bac']);
  });

  test('the command line adds jobs, starts runs and manages schedules, but stores no plain text beside a codec', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url, { codec: { encode: btoa, decode: atob } });
    const run = (...args: string[]): Promise<string> => quorate(...args, '--engine', url);
    await Promise.all([
      run('queues', 'add', 'emails', '{"to":"bob"}', '--id', 'first', '--unencoded'),
      run(
        'workflows',
        'start',
        'orders',
        'order-7',
        '{"total":20}',
        '--key',
        'k',
        '--tag',
        'a',
        '--tag',
        'b',
        '--unencoded',
      ),
      expect(run('workflows', 'start', 'orders', 'order-8', '20')).rejects.toThrow('--unencoded'),
      expect(run('workflows', 'cancel', 'orders', '--all', '--tag', 'a', '--tag', 'b')).rejects.toThrow('one --tag'),
      run(
        'schedules',
        'put',
        'workflow/reports',
        'acme',
        '--cron',
        '0 7 * * *',
        '--input',
        '[1]',
        '--tag',
        'a',
        '--unencoded',
      ),
      expect(run('queues', 'add', 'secret', '"b"')).rejects.toThrow('--unencoded'),
    ]);
    expect((await shared.queue('emails').get('first'))?.data).toEqual({ to: 'bob' });
    const orders = shared.workflow('orders', async (_wf, input: unknown) => input);
    orders.work();
    expect(await orders.result('order-7')).toEqual({ total: 20 });
    expect(await run('workflows', 'show', 'orders', 'order-7')).toMatch(/input +"?\[encoded\]/);
    expect(await orders.get('order-7')).toMatchObject({ key: 'k', tags: ['a', 'b'] });
    await run('schedules', 'pause', 'workflow/reports', 'acme');
    expect(await shared.admin.workflow('reports').schedules.get('acme')).toMatchObject({
      input: [1],
      tags: ['a'],
      isPaused: true,
    });
    const [owners, listed] = await Promise.all([run('schedules'), run('schedules', 'workflow/reports')]);
    expect(owners).toMatch(/workflow\/reports +0/);
    expect(listed).toMatch(/acme +0 7 \* \* \* UTC +paused/);
    const [started] = /acme@\S+/.exec(await run('schedules', 'run', 'workflow/reports', 'acme'))!;
    expect(await shared.admin.workflow('reports').get(started)).toMatchObject({ input: [1], tags: ['a'] });
  });

  test('the command shows the trigger of a run, what it waits for, and whom each group serves', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url);
    const events = shared.stream('parcels');
    const orders = shared.workflow('orders', (wf) => wf.waitFor('delivery', events, { key: 'track-1' }));
    const trigger = orders.on(events, ({ key }) => ({ start: key }));
    await events.append([{ key: '7', body: 'paid' }]);
    await trigger.stopWhenCaughtUp();
    await orders.work().stopWhenEmpty();
    const [run, groups] = await Promise.all([
      quorate('workflows', 'show', 'orders', '7', '--engine', url),
      quorate('streams', 'groups', 'parcels', '--engine', url),
    ]);
    expect(run).toMatch(
      /trigger +stream parcels, position 1.*waitFor +delivery +waiting.*stream parcels, key track-1/s,
    );
    expect(groups).toMatch(/\(trigger of workflow orders\).*\(waits of workflow orders\)/s);
  });

  test('the command refuses a seek that would pass over a stopped partition, until it is confirmed', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url, { onWarning() {} });
    const events = shared.stream('parcels', { partitions: 4 });
    await events.append(['a', 'c', 'c'].map((key) => ({ key, body: null })));
    const consumer = events.consume('mail', ({ key }) => key === 'c' || Promise.reject(new Error('no')), {
      attemptsMax: 1,
    });
    await expect(consumer.stopWhenCaughtUp()).rejects.toMatchObject({ reason: 'group-stopped' });
    const seek = (...flags: string[]) => quorate('streams', 'seek', 'parcels', 'mail', '2', ...flags, '--engine', url);
    await expect(seek()).rejects.toMatchObject({
      stderr: expect.stringMatching(/replay 2 .* over 1 .*--skip-unhandled/),
    });
    expect(await seek('--skip-unhandled')).toContain('after position 1, with a lag of 2');
  });

  test('the command names an event that is being retried, and skips it by its position', async () => {
    const url = `sqlite:${newPath()}`;
    await using shared = await openBackend(url, { onWarning: () => {} });
    const events = shared.stream('parcels');
    await events.append([{ key: '7', body: 'lost' }]);
    events.consume('mail', () => Promise.reject(new Error('HTTP 503')), { retryDelayMs: () => 3_600_000 });
    await expect.poll(() => events.blocked('mail'), { timeout: 20_000 }).toMatchObject([{ state: 'retrying' }]);
    const skip = ['streams', 'skip', 'parcels', 'mail', '--engine', url];
    await expect(quorate(...skip)).rejects.toThrow('pass --position 1');
    expect(await quorate(...skip, '--position', '1')).toContain('continues in 1 partition');
    expect(await events.deadLetters('mail').status()).toMatchObject({ events: 1 });
  });

  test('a command with a mistyped path fails, and creates no file', async () => {
    const path = newPath();
    await expect(quorate('locks', '--engine', `sqlite:${path}`)).rejects.toThrow(`${path} does not exist`);
    expect(existsSync(path)).toBe(false);
  });

  test('the URL can lower the durability', async () => {
    await using shared = await openBackend(`sqlite:${newPath()}?synchronous=normal`);
    expect(shared.guarantees.afterFailover).toBe('may-forget');
  });
});
