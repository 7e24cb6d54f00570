import { describe, expect, test, vi } from 'vitest';
import { memory } from '../../backends/memory/memory.ts';
import type { Coordinator } from '../../coordinator.ts';
import type { Admin } from '../../features/admin/admin.ts';
import { allowPlainText } from '../../features/admin/plain-text.ts';
import { openBackend } from '../../open/open-backend.ts';
import { sandbox } from '../../testing/sandbox.ts';
import { type Codec, EncodedValue } from './codec.ts';
import { toJsonText } from './to-json.ts';

const codec: Codec = {
  encode: (text) => btoa(encodeURIComponent(text)),
  decode: (text) => decodeURIComponent(atob(text)),
};

/** As if the key of one user had been deleted. */
const forgetful: Codec = {
  encode: codec.encode,
  decode(text) {
    if (codec.decode(text).includes('erased')) throw new Error('no such key');
    return codec.decode(text);
  },
};

const QUIET = { onWarning() {} };
const ENCODED = expect.any(EncodedValue);

describe('a value that cannot be decoded fails only', () => {
  test('its own job, which can be redriven with the right codec', async () => {
    await using box = sandbox({ ioMaxMs: 0 });
    const queue = box.instance({ ...QUIET, codec: forgetful }).queue('q');
    const [bad, good] = await queue.addMany([{ data: 'erased' }, { data: 'kept' }]);
    const worker = queue.workBatches((jobs) => jobs.forEach((job) => void job.succeed(job.data)), { attemptsMax: 1 });
    await box.advance(1000);
    expect(await queue.result(good!)).toBe('kept');
    const { jobs } = await queue.list('dead');
    expect(jobs).toMatchObject([{ id: bad, data: ENCODED, errorDetails: { fields: { reason: 'undecodable' } } }]);
    await worker.stop();
    const repaired = box.instance({ codec }).queue('q');
    repaired.work(({ data }) => data);
    await repaired.redrive(bad!);
    await box.advance(1000);
    expect(await repaired.result(bad!)).toBe('erased');
    await expect(queue.result(bad!)).rejects.toMatchObject({ reason: 'undecodable' });
  });

  test('its own run, which is stuck after an hour of retries', async () => {
    await using box = sandbox({ ioMaxMs: 0 });
    const shared = box.instance({ ...QUIET, codec: forgetful });
    const workflow = shared.workflow('w', async (wf, input: string) => input + (await wf.receive<string>('more')));
    const runs = { input: ['erased', 'b'], signal: ['a', 'erased'], good: ['a', 'b'] };
    for (const [id, [input, signal]] of Object.entries(runs)) {
      await workflow.start(id, input!);
      await workflow.signal(id, 'more', signal);
    }
    workflow.work();
    await box.advance(5000);
    expect(await workflow.result('good')).toBe('ab');
    await box.advance(2 * 3_600_000);
    expect(await workflow.get('input')).toMatchObject({ state: 'stuck', input: ENCODED });
    expect(await workflow.get('signal')).toMatchObject({ state: 'stuck', signals: [{ value: ENCODED }] });
  });

  test('its own event', async () => {
    await using box = sandbox({ ioMaxMs: 0 });
    const stream = box.instance({ ...QUIET, codec: forgetful }).stream('s');
    await stream.append(['a', 'erased', 'b'].map((body) => ({ key: 'k', body })));
    const bodies: unknown[] = [];
    const options = { attemptsMax: 1, whenPoisoned: 'skip' } as const;
    stream.consumeBatches('g', (events) => void bodies.push(...events.map(({ body }) => body)), options);
    await box.advance(5000);
    expect(bodies).toEqual(['a', 'b']);
    const events: { readonly body: unknown }[] = [];
    for await (const event of stream.read()) events.push(event);
    expect(() => events[1]!.body).toThrow('no such key');
    expect(events[2]!.body).toBe('b');
  });

  test('its own message', async () => {
    await using box = sandbox({ ioMaxMs: 0 });
    const outbox = box.instance({ ...QUIET, codec: forgetful }).outbox('o');
    await outbox.send(undefined, { key: 'a', body: 'erased' }, { key: 'b', body: 'kept' });
    const bodies: unknown[] = [];
    void outbox.relay(({ body }) => void bodies.push(body), { attemptsMax: 1 });
    await box.advance(5000);
    expect(bodies).toEqual(['kept']);
    expect(await outbox.deadLetters()).toMatchObject([{ body: ENCODED, why: expect.stringContaining('no such key') }]);
  });

  test('its own saga', async () => {
    await using box = sandbox({ ioMaxMs: 0 });
    const crashing = box.instance({ ...QUIET, codec });
    const hanging = crashing.sagas('s', [{ name: 'step', run: () => new Promise(() => {}) }]);
    for (const id of ['erased', 'kept']) void hanging.run(id, id);
    await box.advance(100);
    await box.crash(crashing);
    const shared = box.instance({ ...QUIET, codec: forgetful });
    const run = vi.fn();
    void shared.sagas('s', [{ name: 'step', run: ({ input }) => run(input) }]).recover();
    await box.advance(120_000);
    expect(run.mock.calls).toEqual([['kept']]);
    expect(await shared.openSagas()).toMatchObject([{ id: 'erased' }]);
  });

  test('its own call of once(), which does not run again', async () => {
    await using box = sandbox({ ioMaxMs: 0 });
    await box.instance({ codec }).once('k', () => 'result');
    const again = box.instance().once('k', () => expect.unreachable());
    await expect(again).rejects.toMatchObject({ reason: 'undecodable', outcome: 'applied' });
  });
});

test('a process without the codec shows errors as encoded, and does not destroy them', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const [shared, tool] = [box.instance({ ...QUIET, codec }), box.instance()];
  const fail = (): never => {
    throw new Error('declined');
  };
  const id = await shared.queue('q').add({ card: 1 });
  shared.queue('q').work(fail, { attemptsMax: 1 });
  await (await shared.cron('c', { cron: '0 0 29 2 *', attemptsMax: 1 }, fail)).runNow();
  await box.advance(61_000);
  const job = await tool.queue('q').get(id);
  expect([job!.error, toJsonText(job!.data)]).toEqual(['[encoded]', '"[encoded]"']);
  await tool.admin.pauseJob('c');
  expect(await tool.cronJobs()).toMatchObject([{ runs: [{ error: '[encoded]' }] }]);
  expect(await shared.cronJobs()).toMatchObject([{ runs: [{ error: 'Error: declined' }] }]);
});

describe('a tool without the codec', () => {
  const writes: Record<string, (admin: Admin, value: unknown) => Promise<unknown>> = {
    add: (admin, value) => admin.queue('q').add(value),
    addMany: (admin, data) => admin.queue('q').addMany([{ data: null }, { data }]),
    start: (admin, value) => admin.workflow('w').start(`${value}`, value),
    signal: (admin, value) => admin.workflow('w').signal('open', 'go', value),
    'a schedule of a queue': (admin, input) => admin.queue('q').schedules.put('s', { everyMs: 1000, input }),
    'a schedule of a workflow': (admin, input) => admin.workflow('w').schedules.put('s', { everyMs: 1000, input }),
  };

  test.each(Object.entries(writes))('stores no value through %s, unless it is told to', async (_name, write) => {
    await using box = sandbox({ ioMaxMs: 0 });
    const { admin, context } = box.instance();
    await admin.workflow('w').start('open');
    await write(admin, 'before');
    const application = box.instance({ codec });
    await application.prepare();
    await expect(write(admin, 'card')).rejects.toMatchObject({ reason: 'codec-required', outcome: 'not-applied' });
    await write(admin, true);
    allowPlainText(context);
    await write(admin, 'card');
    await write(application.admin, 'encoded');
  });

  test.each<[string, (shared: Coordinator) => unknown]>([
    ['has stored a value', (shared) => shared.once('k', () => 1)],
    ['has started a worker', (shared) => shared.queue('other').work(() => {})],
  ])('knows of an application that %s without calling prepare()', async (_what, use) => {
    await using box = sandbox({ ioMaxMs: 0 });
    await use(box.instance({ codec }));
    await box.advance(5000);
    const request = box.instance().admin.workflow('w').request('1', 'ask', 'card');
    await expect(request).rejects.toMatchObject({ reason: 'codec-required' });
  });
});

test('what is copied forward after a rotation does not need the old key', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const withKeys = (...keys: string[]) => {
    const decode = (text: string): string => (keys.includes(text[0]!) ? atob(text.slice(1)) : expect.unreachable());
    return box.instance({ ...QUIET, codec: { encode: (text) => keys[0] + btoa(text), decode } });
  };
  const [old, both, current] = [withKeys('a'), withKeys('b', 'a'), withKeys('b')];
  for (const { schedules } of [old.queue('q'), old.admin.workflow('w')])
    await schedules.put('s', { everyMs: 10_000, input: 'acme' });
  await old.stream('s').append([{ key: 'k', body: 'acme' }]);
  both.queue('q').work(() => {});
  both.workflow('w', async (_wf, _input: string) => {}).work();
  both.stream('s').consume('g', () => expect.unreachable(), { attemptsMax: 1, whenPoisoned: 'skip' });
  await box.advance(15_000);
  const [letter] = await Array.fromAsync(current.stream('s').deadLetters('g').read());
  expect([
    (await current.queue('q').schedules.get('s'))!.input,
    (await current.admin.workflow('w').schedules.get('s'))!.input,
    (await current.queue('q').list('completed')).jobs[0]!.data,
    letter!.body,
  ]).toEqual(Array(4).fill('acme'));
});

test('settings that cannot be decoded are refused instead of being reset', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  await (await box.instance({ codec }).settings('s', { limit: 1 })).set({ limit: 2 });
  await expect(box.instance().settings('s', { limit: 1 })).rejects.toMatchObject({ reason: 'undecodable' });
});

test("a job's history stays within its limit when a codec enlarges it", async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const shared = box.instance({ ...QUIET, codec });
  const id = await shared.queue('q').add(1);
  shared.queue('q').work(({ log }) => {
    for (let line = 0; line < 20; line++) log(`${line}${'€'.repeat(500)}`);
  });
  await box.advance(1000);
  expect((await shared.backend.queues!.get('q', [id]))[0]!.options!.length).toBeLessThanOrEqual(49_152);
  expect((await shared.queue('q').get(id))!.log.at(-1)!.message).toMatch(/^19€/);
});

test('openBackend() accepts a codec, and a malformed one is refused', async () => {
  await using shared = await openBackend('memory:', { codec });
  const id = await shared.queue('q').add('card');
  expect((await shared.backend.queues!.get('q', [id]))[0]!.data).not.toContain('card');
  expect(() => memory({ codec: { encode: String } as never })).toThrow('codec.decode must be a function');
});

test('a value that leaves Quorate as JSON loses no contents', () => {
  const value = { at: new Date(0), n: 1n, nan: Number.NaN, map: new Map([[1, new Set([Uint8Array.of(2)])]]) };
  expect(toJsonText(value)).toBe('{"at":"1970-01-01T00:00:00.000Z","n":"1","nan":"NaN","map":[[1,[[2]]]]}');
});
