import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
const QUICK = { pollMs: 50 };
const SOON = { timeout: 10_000, interval: 20 };
const codec = {
  encode: (text: string) => Buffer.from(text).toString('hex'),
  decode: (text: string) => Buffer.from(text, 'hex').toString(),
};
const withAmount = {
  '~standard': {
    version: 1,
    validate: (value: unknown) => (Object(value).amount > 0 ? { value } : { issues: [{ message: 'no amount' }] }),
  },
} as const;

describe.skipIf(programs === undefined)('the SQL functions of PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
  });
  afterAll(() => server?.stop());

  async function open(schema: string, hasCodec = true) {
    const options = `-c search_path=${schema}`;
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres', options });
    const shared = postgres(pool, { schema, ...(hasCodec && { codec }), onWarning() {} });
    onTestFinished(() => shared.close().then(() => pool.end()));
    await shared.prepare();
    return { shared, pool };
  }

  test('a trigger adds jobs with its transaction, in the order of their key, through the codec and the schema', async () => {
    const { shared, pool } = await open('jobs');
    await pool.query(`create table orders (amount int);
      create function on_order() returns trigger language plpgsql as $$
        begin perform quorate_add_job('bills', to_jsonb(new), key => 'acme'); return null; end $$;
      create trigger bill after insert on orders for each row execute function on_order()`);
    await pool.query('begin; insert into orders values (99); rollback');
    await pool.query('insert into orders values (1), (0), (2), (3)');
    const bills = shared.queue('bills', { schema: withAmount });
    const seen: unknown[] = [];
    bills.work(({ data }) => void seen.push(data), { ...QUICK, whenPoisoned: 'skip' });
    await expect.poll(() => seen, SOON).toEqual([{ amount: 1 }, { amount: 2 }, { amount: 3 }]);
    expect((await bills.list('dead')).jobs).toMatchObject([{ data: { amount: 0 } }]);
    const plain = async () =>
      (await pool.query(`select from quorate_queue_job where data::text like '%amount%'`)).rowCount;
    await expect.poll(plain, SOON).toBe(0);
    expect((await shared.queues()).map(({ name }) => name)).toEqual(['bills']);
  });

  test('a generated default has one value in every attempt of a job, and in every replay of a run', async () => {
    const { shared, pool } = await open('defaults');
    let references = 0;
    const validate = (value: unknown) => ({ value: { reference: ++references, ...(value as object) } });
    const schema = { '~standard': { version: 1, validate } } as const;
    const seen = { job: [] as unknown[], input: [] as unknown[], signal: [] as unknown[] };
    await pool.query(`select quorate_add_job('q', '{}'), quorate_start_run('w', 'a', '{}')`);
    await pool.query(`select quorate_signal('w', 'a', 'paid', '{}')`);
    const failOnce = ({ data }: { data: unknown }) => seen.job.push(data) === 1 && Promise.reject(new Error('again'));
    shared.queue('q', { schema }).work(failOnce, { ...QUICK, retryDelayMs: () => 0 });
    const workflow = shared.workflow(
      'w',
      async (wf, input) => {
        seen.input.push(input);
        seen.signal.push(await wf.receive('paid'));
        await wf.step('charge', () => {});
        await wf.receive('shipped');
      },
      { schema, signals: { paid: schema, shipped: schema } },
    );
    const first = workflow.work(QUICK);
    await expect.poll(() => seen.signal, SOON).toHaveLength(1);
    await first.stop();
    workflow.work(QUICK);
    await pool.query(`select quorate_signal('w', 'a', 'shipped', '{}')`);
    await workflow.result('a');
    await expect.poll(() => seen.job, SOON).toHaveLength(2);
    for (const [name, values] of Object.entries(seen)) {
      expect(values.slice(0, 2), name).toEqual([{ reference: expect.any(Number) }, values[0]]);
      expect(values.at(-1), name).toEqual(values[0]);
    }
  });

  test('an id adds a job once, and run_at delays it', async () => {
    const { shared, pool } = await open('ids');
    const add = `select quorate_add_job('q', '1', id => 'once', run_at => '2999-01-01Z') as id`;
    expect([(await pool.query(add)).rows, (await pool.query(add)).rows]).toEqual([[{ id: 'once' }], [{ id: 'once' }]]);
    const queue = shared.queue('q');
    await queue.work(() => {}).stopWhenEmpty();
    expect((await queue.list('delayed')).jobs).toMatchObject([{ id: 'once', runAt: new Date('2999-01-01Z') }]);
    expect((await shared.admin.stats()).map(({ name, total }) => [name, total.added])).toEqual([['q', 1]]);
  });

  test('a used id with another payload is a dead letter of the intake, which holds back no other job', async () => {
    const { shared, pool } = await open('used');
    const queue = shared.queue('q');
    await queue.add({ a: 1, b: 2 }, { id: 'x', key: 'k' });
    await pool.query(`select quorate_add_job('q', '{"b": 2, "a": 1.0}', 'x', 'k'), quorate_add_job('q', '2', 'x', 'k'),
      quorate_add_job('q', '3', 'x', 'k', when_used => 'ignore'), quorate_add_job('q', '4', key => 'k')`);
    const seen: unknown[] = [];
    queue.work(({ data }) => void seen.push(data), QUICK);
    await expect.poll(() => seen, SOON).toEqual([{ a: 1, b: 2 }, 4]);
    expect((await shared.queue('quorate/intake/q').list('dead')).jobs).toMatchObject([
      { data: { payload: 2 }, error: expect.stringContaining('other content') },
    ]);
  });

  test('a used id of a run or signal with other content is a dead letter', async () => {
    const { shared, pool } = await open('used_runs');
    await pool.query(`select quorate_start_run('w', '1', n::text::jsonb), quorate_signal('w', '1', 'go', n::text::jsonb, 'k')
      from unnest('{1,1,2}'::int[]) n`);
    shared.workflow('w', (wf) => wf.receive('never')).work(QUICK);
    const errors = async () => (await shared.queue('workflow-signals/w').list('dead')).jobs.map(({ error }) => error);
    await expect.poll(errors, SOON).toEqual(Array(2).fill(expect.stringMatching(/other/)));
  });

  test('a run from SQL gets the events since its call, although it is added later', async () => {
    const { shared, pool } = await open('events_of_runs');
    const events = shared.stream('s');
    const runs = shared.workflow('w', async (wf) => (await wf.waitFor('e', events, { key: 'a', timeoutMs: 0 }))?.body);
    await pool.query(`select quorate_start_run('w', 'read', 'null'), quorate_start_run('w', 'relayed', 'null')`);
    await events.append([{ key: 'a', body: 'event' }]);
    await pool.query('select pg_sleep(0.01)');
    await runs.get('read');
    runs.work(QUICK);
    await expect.poll(async () => (await runs.counts()).completed, SOON).toBe(2);
    expect([await runs.result('read'), await runs.result('relayed')]).toEqual(['event', 'event']);
  });

  test('quorate_append() and append() recognise the repeats of each other, and refuse other content', async () => {
    const { shared, pool } = await open('repeats', false);
    const stream = shared.stream('s');
    const bodies = [
      '{"b": [1.0, 1e15, 0.1, -1e-5, 1e-6, 1.5e-7, 1e-30, 0.10000000000000000000, 0.30000000000000004, 9007199254740991], "a": null}',
      JSON.stringify({ 'a!': [], a: {}, 'a"': true, '\uffff': 1, '😀': 2, é: '\n\u0001\u007f\\/\u2028', 10: 0, 9: 0 }),
      '"text"',
    ];
    const append = (id: string, body: string, more = '') =>
      pool.query(`select quorate_append('s', 'é', $2, id => $1 ${more})`, [id, body]);
    for (const [at, body] of bodies.entries()) {
      const event = (id: string) => [{ id, key: 'é', body: JSON.parse(body) }];
      await stream.append(event(`node-${at}`));
      await append(`node-${at}`, body);
      await append(`sql-${at}`, body);
      await stream.append(event(`sql-${at}`));
    }
    await expect(append('node-0', '1')).rejects.toMatchObject({
      code: '23505',
      message: expect.stringMatching(/^mismatch/),
    });
    await append('node-0', '1', `, when_used => 'ignore'`);
    await expect(stream.append([{ id: 'sql-0', key: 'é', body: 1 }])).rejects.toMatchObject({ code: 'mismatch' });
    const uniqueIds = await Array.fromAsync(stream.read(), ({ uniqueId }) => uniqueId);
    expect([...new Set(uniqueIds)]).toEqual(Array(6).fill(expect.stringMatching(/^[\da-f]{24}$/)));
  });

  test('the migration frees a key that a dead letter of an intake has held', async () => {
    const { shared, pool } = await open('held');
    await pool.query(`select quorate_add_job('q', n::text::jsonb, key => 'k') from generate_series(1, 2) n;
      update quorate_queue_job set state = 'dead', keeps_slot = true where data ->> 'payload' = '1';
      delete from quorate_queue_hint; delete from quorate_migration where version >= 12`);
    await pool.query(shared.migration);
    const seen: unknown[] = [];
    shared.queue('q').work(({ data }) => void seen.push(data), QUICK);
    await expect.poll(() => seen, SOON).toEqual([2]);
  });

  test('a function that gets a new parameter keeps its grants', async () => {
    const { shared, pool } = await open('regranted');
    await pool.query(`create role billing; grant usage on schema regranted to billing; drop function quorate_add_job;
      create function quorate_add_job(queue text, payload jsonb) returns text language sql as $$ select 'public must not have access' $$;
      revoke all on function quorate_add_job from public; grant execute on function quorate_add_job to billing`);
    await pool.query(shared.migration);
    await pool.query(`set local role billing; select quorate_add_job('q', '1')`);
    expect((await shared.queue('quorate/intake/q').counts()).waiting).toBe(1);
  });

  test('signals follow the start in their transaction, and what cannot be delivered is a dead letter', async () => {
    const { shared, pool } = await open('runs');
    const orders = shared.workflow('örders', async (wf, input: unknown) => [
      input,
      await wf.receive('paid', { timeoutMs: 0 }),
      await wf.receive('paid', { timeoutMs: 0 }),
      await wf.receive('paid', { timeoutMs: 0 }),
    ]);
    await pool.query(`begin;
      select quorate_start_run('örders', '№7', '{"$quorate": 1.0, "encodedValue": "x"}');
      select quorate_start_run('örders', '№7', '"another input"');
      select quorate_signal('örders', '№7', 'paid', '1', dedupe_key => 'a');
      select quorate_signal('örders', '№7', 'paid', '2', dedupe_key => 'a');
      select quorate_signal('örders', '№7', 'paid', '3', dedupe_key => 'a', when_used => 'ignore');
      select quorate_start_run('örders', '№7', '"a third input"', when_used => 'ignore');
      select quorate_signal('örders', '№7', 'paid');
      select quorate_signal('örders', 'unknown', 'paid');
      commit`);
    orders.work(QUICK);
    await expect.poll(() => orders.get('№7'), SOON).toBeDefined();
    expect(await orders.result('№7')).toEqual([{ $quorate: 1, encodedValue: 'x' }, 1, true, undefined]);
    const errors = async () =>
      (await shared.queue('workflow-signals/örders').list('dead')).jobs.map(({ error }) => error).toSorted();
    await expect
      .poll(errors, SOON)
      .toEqual(['does not exist', 'another input', 'other content'].map((text) => expect.stringContaining(text)));
    expect((await shared.queues()).map(({ name }) => name)).toContain('workflow-signals/örders');
  });

  test('a committed job exists without a worker, for each call that names it', async () => {
    const { shared, pool } = await open('named');
    const { rows } = await pool.query(`select quorate_add_job('q', '"generated"') as id,
      quorate_add_job('q', '"first"', key => 'k'), quorate_add_job('q', '"second"', 'second', 'k'),
      quorate_add_job('q', '"cancelled"', 'cancelled'), quorate_add_job('q', '"cancelled"', 'cancelled'),
      quorate_add_job('q', '"deleted"', 'deleted'), quorate_add_job('q', '"of a tenant"', key => 'tenant'),
      quorate_add_job('q', '"early"', 'early', run_at => '2999-01-01Z'), quorate_add_job('q', '"awaited"', 'awaited')`);
    const queue = shared.queue('q');
    expect(await queue.get(rows[0].id)).toMatchObject({ data: 'generated', state: 'waiting' });
    expect(await queue.get('second')).toMatchObject({ data: 'second', key: 'k' });
    const changes = [queue.cancel('cancelled'), queue.delete('deleted'), queue.runNow('early'), queue.cancel('other')];
    expect(await Promise.all(changes)).toEqual([true, true, true, false]);
    expect(await queue.cancelAll({ key: 'tenant' })).toBe(1);
    await expect(queue.result('awaited', { waitMaxMs: 0 })).rejects.toMatchObject({ code: 'timed-out' });
    const seen: string[] = [];
    await queue.work(({ data }) => void seen.push(data as string)).stopWhenEmpty();
    expect(seen.toSorted()).toEqual(['awaited', 'early', 'first', 'generated', 'second']);
    expect(seen.indexOf('first')).toBeLessThan(seen.indexOf('second'));
  });

  test('jobs are added in the order of their calls, and replace only a job that was cancelled before', async () => {
    const { shared, pool } = await open('ordered');
    const queue = shared.queue<number>('q');
    for (const id of ['before', 'after']) await queue.add(0, { id, delayMs: 3_600_000 });
    await queue.cancel('before');
    await pool.query(`select quorate_add_job('q', '0', 'after'), quorate_add_job('q', '1', 'before')`);
    await queue.cancel('after');
    await pool.query(`select quorate_add_job('q', to_jsonb(n)) from generate_series(2, 60) n`);
    const seen: number[] = [];
    await queue.work(({ data }) => void seen.push(data), { concurrentMax: 1 }).stopWhenEmpty();
    expect(seen).toEqual(Array.from({ length: 60 }, (_, index) => index + 1));
  });

  test('a committed run exists without a worker, and gets the signals from SQL first', async () => {
    const { shared, pool } = await open('starts');
    const orders = shared.workflow('orders', async (wf, input) => [
      input,
      await wf.receive('s'),
      await wf.receive('s'),
    ]);
    await pool.query(`select quorate_start_run('orders', id, '7') from unnest(array['a', 'b', 'c', 'd', 'e', 'f']) id;
      select quorate_signal('orders', 'a', 's', '1')`);
    await orders.signal('a', 's', 2);
    expect([await orders.cancel('b'), await orders.terminate('c'), await orders.cancel('other')]).toEqual([
      true,
      true,
      false,
    ]);
    expect(await orders.get('d')).toMatchObject({ state: 'queued', input: 7 });
    await expect(orders.result('e', { waitMaxMs: 0 })).rejects.toMatchObject({ code: 'timed-out' });
    expect(await Array.fromAsync(orders.output('f', { follow: false }))).toEqual([]);
    await orders.delete('c');
    await orders.work(QUICK).stopWhenEmpty();
    expect(await orders.result('a')).toEqual([7, 1, 2]);
    expect([(await orders.get('b'))?.state, await orders.get('c')]).toEqual(['cancelled', undefined]);
  });

  test('add() does not overtake a committed job with its id or key, and otherwise takes one statement', async () => {
    const { shared, pool } = await open('behind');
    const queue = shared.queue<number>('q');
    await pool.query(`select quorate_add_job('q', '0', 'used'), quorate_add_job('q', '0', 'same');
      select quorate_add_job('q', to_jsonb(n), key => key) from unnest(array['a', 'b', 'c']) key, generate_series(1, 2) n`);
    await expect(queue.add(1, { id: 'used' })).rejects.toMatchObject({ code: 'mismatch' });
    await Promise.all([queue.add(0, { id: 'same' }), queue.add(3, { key: 'a' }), queue.add(4, { key: 'a' })]);
    await queue.addMany([3, 4].map((data) => ({ data, key: 'b' })));
    await shared.transaction((tx) =>
      queue.addMany(
        [3, 4].map((data) => ({ data, key: 'c' })),
        { tx },
      ),
    );
    await pool.query(`select quorate_add_job('q', '0', 'unrelated', 'unrelated')`);
    const statements = await shared.transaction(async (tx) => {
      const query = vi.spyOn(tx as pg.PoolClient, 'query');
      await queue.add(0, { id: 'other', key: 'other', tx });
      return query.mock.calls.length;
    });
    expect([statements, (await shared.queue('quorate/intake/q').counts()).waiting]).toEqual([1, 1]);
    const seen: Record<string, number[]> = { '': [], a: [], b: [], c: [], other: [], unrelated: [] };
    await queue.work(({ data, key = '' }) => void seen[key]!.push(data)).stopWhenEmpty();
    const inOrder = [1, 2, 3, 4];
    expect(seen).toEqual({ '': [0, 0], a: inOrder, b: inOrder, c: inOrder, other: [0], unrelated: [0] });
  });

  test('start() and signal() do not overtake a committed call with their id or dedupe key', async () => {
    const { shared, pool } = await open('first');
    const orders = shared.workflow('orders', async (wf, input: number) => [
      input,
      await wf.receive('s'),
      await wf.receive('s'),
    ]);
    await pool.query(`select quorate_start_run('orders', id, '7') from unnest(array['a', 'b', 'c']) id;
      select quorate_signal('orders', 'a', 's', '1', 'first')`);
    await expect(orders.start('a', 8)).rejects.toMatchObject({ code: 'mismatch' });
    expect(await shared.admin.workflow('orders').start('b', 7)).toBe(false);
    expect(await shared.transaction((tx) => orders.start('c', 7, { tx }))).toBe(false);
    await expect(orders.signal('a', 's', 9, { dedupeKey: 'first' })).rejects.toMatchObject({ code: 'mismatch' });
    await orders.signal('a', 's', 2, { dedupeKey: 'second' });
    await orders.work(QUICK).stopWhenEmpty();
    expect(await orders.result('a')).toEqual([7, 1, 2]);
    expect((await shared.queue('workflow-signals/orders').counts()).dead).toBe(0);
  });

  test('a process without the codec does not move a payload into its queue', async () => {
    const { pool } = await open('plain');
    await pool.query(`select quorate_add_job('q', '"secret"', 'a')`);
    const { shared } = await open('plain', false);
    await shared.backend.records.put('values/codec', new TextEncoder().encode('{"format":1}'), 0n);
    await expect(shared.queue('q').get('a')).rejects.toMatchObject({ code: 'refused', reason: 'unencodable' });
  });

  test('an idle worker is notified', async () => {
    const { shared, pool } = await open('idle');
    const echo = shared.workflow('echo', async () => 1);
    echo.work({ pollMs: 60_000 });
    const listeners = async () =>
      (await pool.query(`select from quorate_queue_listener where queue ~ 'signals'`)).rowCount;
    await expect.poll(listeners, SOON).toBe(1);
    await pool.query(`select pg_sleep(0.1), quorate_start_run('echo', '1')`);
    await expect.poll(async () => (await echo.get('1'))?.result, SOON).toBe(1);
  });

  test('quorate_append() continues the versions of a key, and refuses a stream with a codec', async () => {
    const { shared, pool } = await open('events', false);
    const accounts = shared.stream('accounts', { versioned: true });
    const append = (key: string, more = '') => pool.query(`select quorate_append('accounts', $1, '2' ${more})`, [key]);
    for (const key of ['a', 'ab', 'ann', 'four', 'zoë №7 and more']) {
      await accounts.append([{ key, body: 1 }]);
      await append(key, ', expected_version => 1, id => md5($1)');
      await append(key, ', id => md5($1)');
      await expect(append(key, ', expected_version => 1')).rejects.toThrow('version-conflict');
      await append(key);
      const events = [];
      for await (const { version, body } of accounts.read({ key })) events.push(`${version}: ${body}`);
      expect(events).toEqual(['1: 1', '2: 2', '3: 2']);
    }
    const hashes = 'select from quorate_stream_event group by key, hash';
    expect((await pool.query(hashes)).rowCount).toBe(5);
    await (await open('events')).shared.stream('secret').append([{ key: 'k', body: 1 }]);
    await expect(pool.query(`select quorate_append('secret', 'k', '1')`)).rejects.toThrow('codec');
    await pool.query(`select quorate_append(name, 'k', '1') from unnest('{unread,unread,unseen}'::text[]) name`);
    expect(await shared.admin.streamNames()).toEqual(['accounts', 'secret', 'unread', 'unseen']);
  });

  test('bad input is refused in SQL', async () => {
    const { pool } = await open('bad');
    for (const call of [
      `quorate_add_job(null, '1')`,
      `quorate_add_job('workflow/x', '1')`,
      `quorate_add_job('quorate/x', '1')`,
      `quorate_add_job('q', '1', key => 'quorate/debounce/x')`,
      `quorate_add_job('q', '{"prices": [0.10000000000000000555]}')`,
      `quorate_signal('w', '1', 'go', '1e-400')`,
      `quorate_append('s/dead/g', 'k', '1')`,
      `quorate_add_job('q', null)`,
      `quorate_add_job('q', '{"ids": [9007199254740993]}')`,
      `quorate_add_job('q', to_jsonb(repeat('x', 1048576)))`,
      `quorate_add_job('q', '1', id => '')`,
      `quorate_add_job('q', '1', run_at => 'infinity')`,
      `quorate_add_job('q', '1', when_used => 'skip')`,
      `quorate_start_run('a/b', '1')`,
      `quorate_start_run('w', repeat('é', 257))`,
      `quorate_signal('w', '1', null)`,
      `quorate_append('s', null, '1')`,
      `quorate_append('s', 'k', '{"$quorate": 1.0}')`,
    ])
      await expect(pool.query(`select ${call}`), call).rejects.toMatchObject({ code: '22023' });
  });

  test('a role needs a grant for a function and none for the tables, and public cannot be given one', async () => {
    const setup = await open('setup');
    await setup.pool.query(`create role anon; create role client; create schema guarded;
      grant usage on schema guarded to public;
      alter default privileges in schema guarded grant execute on functions to anon`);
    const { shared, pool } = await open('guarded');
    const addAs = (role: string) => pool.query(`set local role ${role}; select quorate_add_job('q', '1')`);
    for (const role of ['anon', 'client']) await expect(addAs(role)).rejects.toMatchObject({ code: '42501' });
    await pool.query('grant execute on function quorate_add_job to client');
    await pool.query(shared.migration);
    await addAs('client');
    await pool.query('grant execute on function quorate_add_job to public');
    await expect(addAs('anon')).rejects.toThrow('public must not have access');
  });

  test('after a restore without privileges, the owner revokes the defaults, and other roles are warned', async () => {
    const { shared, pool } = await open('restored');
    await pool.query(`create role web_anon; create role app login; grant usage on schema restored to web_anon, app;
      alter default privileges in schema restored grant all on tables to web_anon;
      grant all on all tables in schema restored to web_anon, app; grant all on all sequences in schema restored to app;
      grant execute on all functions in schema restored to public, web_anon, app`);
    const restricted = new pg.Pool({ host: server.host, port: server.port, user: 'app', database: 'postgres' });
    onTestFinished(() => restricted.end());
    const warnings: string[] = [];
    await postgres(restricted, { schema: 'restored', onWarning: ({ message }) => warnings.push(message) }).prepare();
    expect(warnings.join()).toMatch(/refuse to run.*quorate_add_job/);
    await shared.prepare();
    const add = `select restored.quorate_add_job('q', '1')`;
    expect((await restricted.query(add)).rowCount).toBe(1);
    for (const statement of [add, 'select from quorate_queue_job'])
      await expect(pool.query(`set local role web_anon; ${statement}`)).rejects.toThrow('permission denied');
  });
});
