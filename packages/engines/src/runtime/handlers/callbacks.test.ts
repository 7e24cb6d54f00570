import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, test, vi } from 'vitest';
import type { QueueSchema } from '../../features/queue-jobs/schema.ts';
import { sandbox } from '../../testing/sandbox.ts';
import type { Warning } from '../warnings.ts';

const MINUTE_MS = 60_000;

/** A coordinator whose codec and schema ask a service that can be down. Its error claims to be permanent. */
function setUp() {
  const box = sandbox({ ioMaxMs: 0 });
  const down = new Set<'encode' | 'decode' | 'schema'>();
  const ask = <T>(service: 'encode' | 'decode' | 'schema', result: T): T => {
    if (down.has(service)) throw Object.assign(new Error(`${service} is down`), { retryable: false });
    return result;
  };
  const codec = {
    encode: (text: string) => ask('encode', btoa(text)),
    decode: (text: string) => ask('decode', atob(text)),
  };
  const schema: QueueSchema<string> = {
    '~standard': { version: 1, validate: async (value) => ask('schema', { value: value as string }) },
  };
  const warnings: Warning[] = [];
  const instance = () => box.instance({ codec, onWarning: (warning) => warnings.push(warning) });
  const outage = async (service: Parameters<typeof ask>[0], ms: number = 2000): Promise<void> => {
    down.add(service);
    await box.advance(ms);
    down.clear();
    await box.advance(MINUTE_MS);
  };
  const dispose = (): PromiseLike<void> => box[Symbol.asyncDispose]();
  return { box, down, outage, schema, shared: instance(), instance, warnings, [Symbol.asyncDispose]: dispose };
}

describe.each(['decode', 'schema'] as const)('after a brief failure of %s,', (service) => {
  test('a job, an event, a message, an input and a signal are all handled', async () => {
    await using world = setUp();
    const { shared, schema } = world;
    const handled: unknown[] = [];
    const [queue, stream, outbox] = [shared.queue('q', { schema }), shared.stream('s', { schema }), shared.outbox('o')];
    const withInput = shared.workflow('input', async (_wf, input) => input, { schema });
    const withSignal = shared.workflow('signal', (wf) => wf.receive('go'), { signals: { go: schema } });
    await queue.add('job');
    await stream.append([{ key: 'k', body: 'event' }]);
    await outbox.send(undefined, { key: 'k', body: 'message' });
    await withInput.start('1', 'input');
    await withSignal.start('1', undefined);
    await withSignal.signal('1', 'go', 'signal');
    world.down.add(service);
    queue.work(({ data }) => void handled.push(data));
    stream.consume('g', ({ body }) => void handled.push(body));
    void outbox.relay(({ body }) => void handled.push(body));
    withInput.work();
    withSignal.work();
    await world.outage(service);
    expect(handled.sort()).toEqual(['event', 'job', 'message']);
    expect([await withInput.result('1'), await withSignal.result('1')]).toEqual(['input', 'signal']);
  });

  test('a call that was rejected can be retried', async () => {
    await using world = setUp();
    world.down.add(service);
    const added = world.shared.queue('q', { schema: world.schema }).add('job');
    await expect(added).rejects.toMatchObject({ retryable: true, outcome: 'not-applied' });
  });
});

describe('a brief failure of encode', () => {
  test('loses neither the result of a job nor that of once(), and repeats neither', async () => {
    await using world = setUp();
    const work = vi.fn(() => world.down.add('encode') && 'result');
    const queue = world.shared.queue('q');
    const id = await queue.add(1);
    queue.work(work);
    const first = world.shared.once('k', work);
    await world.box.advance(100);
    await world.outage('encode');
    const results = [await queue.result(id), await first, await world.shared.once('k', work)];
    expect([results, work.mock.calls.length]).toEqual([['result', 'result', 'result'], 2]);
  });

  test.each(['a step', 'the function'])('after %s has ended does not stop its run', async (place) => {
    await using world = setUp();
    let hasFailed = false;
    const fail = (here: string): string => {
      if (here === place && !hasFailed) world.down.add('encode');
      hasFailed ||= here === place;
      return 'result';
    };
    const workflow = world.shared.workflow(
      'w',
      async (wf) => (await wf.step('a', () => fail('a step'))) && fail('the function'),
    );
    await workflow.start('1', undefined);
    workflow.work();
    await world.box.advance(100);
    await world.outage('encode');
    expect([hasFailed, await workflow.result('1')]).toEqual([true, 'result']);
  });

  test('does not dead-letter a run that a tool has started', async () => {
    await using world = setUp();
    await world.shared.admin.workflow('w').start('1', 'input');
    const workflow = world.shared.workflow('w', async (_wf, input: string) => input);
    world.down.add('encode');
    workflow.work();
    await world.outage('encode');
    expect(await workflow.result('1')).toBe('input');
  });
});

test('settings and instances that could not be decoded are read again', async () => {
  await using world = setUp();
  const other = world.instance();
  const [settings, instances] = [await world.shared.settings('s', { n: 1 }), await world.shared.instances('api')];
  await (await other.settings('s', { n: 1 })).set({ n: 2 });
  world.down.add('decode');
  await other.register('api', 'address');
  await world.outage('decode');
  expect([settings.values.n, instances.all[0]!.value]).toEqual([2, 'address']);
});

describe.each([
  ['throws', (): never => expect.unreachable('bad')],
  ['rejects', async (): Promise<never> => expect.unreachable('bad')],
])('a listener that %s', (_how, fail) => {
  test('is reported, and its feature continues', async () => {
    await using world = setUp();
    const { shared } = world;
    const settings = await shared.settings('s', { n: 1 }, { onChange: fail });
    const instances = await shared.instances('api', { onChange: fail });
    await settings.set({ n: 2 });
    await shared.register('api', 1);
    await (await shared.cron('c', { everyMs: 10 * MINUTE_MS, attemptsMax: 1, onError: fail }, fail)).runNow();
    await world.box.advance(MINUTE_MS);
    expect([settings.values.n, instances.all.length]).toEqual([2, 1]);
    const reported = world.warnings.filter(({ code }) => code === 'QUORATE_LISTENER');
    expect(new Set(reported.map(({ message }) => message.split(' failed')[0]))).toEqual(
      new Set(['onChange of settings s', 'onChange of service api', 'onError of cron job c']),
    );
  });
});

test('the codec, onWarning and retryDelayMs see no async context', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const tenant = new AsyncLocalStorage<string>();
  const seen = new Set<string>();
  const note = <T>(name: string, result: T): T => seen.add(`${name} ${tenant.getStore()}`) && result;
  const codec = { encode: (text: string) => note('encode', text), decode: (text: string) => note('decode', text) };
  const queue = box.instance({ codec, onWarning: () => note('onWarning', undefined) }).queue('q');
  tenant.run('ann', () =>
    queue.work(() => expect.unreachable(), { retryDelayMs: () => note('retryDelayMs', MINUTE_MS) }),
  );
  await tenant.run('bob', () => queue.add(1));
  await box.advance(1000);
  expect([...seen].sort()).toEqual(
    ['decode', 'encode', 'onWarning', 'retryDelayMs'].map((name) => `${name} undefined`),
  );
});

test('the context of the request that first imports Quorate is not kept', async () => {
  const tenant = new AsyncLocalStorage<string>();
  vi.resetModules();
  const { withoutAsyncContext } = await tenant.run('ann', () => import('../process/async-context.ts'));
  const seen = await tenant.run('bob', () =>
    withoutAsyncContext(async () => [tenant.getStore(), await null, tenant.getStore()]),
  );
  expect(seen).toEqual([undefined, null, undefined]);
});

test('a reader cannot change settings or instances for the next', async () => {
  await using world = setUp();
  const defaults = { hosts: ['a'], limits: new Map([['ann', 1]]) };
  const settings = await world.shared.settings('s', defaults);
  await world.shared.register('api', { ports: [80] });
  const instances = await world.shared.instances<{ ports: number[] }>('api');
  expect(() => settings.values.hosts.push('b')).toThrow(TypeError);
  expect(() => instances.all[0]!.value.ports.push(443)).toThrow(TypeError);
  settings.values.limits.clear();
  defaults.hosts.push('c');
  expect(settings.values).toEqual({ hosts: ['a'], limits: new Map([['ann', 1]]) });
});
