import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { sleep } from '../async/time.ts';

const effect = (mark: PropertyKey, _id: string): object => ({ [mark]: {}, toJSON: () => ({ _id }) });

test.each([
  ['lastValueFrom', { subscribe() {}, pipe() {} }],
  ['a generator', (async function* () {})()],
  ['a function', () => {}],
  ['runPromise', effect(Symbol.for('effect/Effect'), 'Effect')],
  ['runPromise', effect('~effect/Effect', 'Effect')],
  ['await its exit', { exitCode: null, signalCode: null, kill() {} }],
  ['a generator', [1, (function* () {})()]],
])('work that nothing has started is a permanent failure: %s', (advice, result) =>
  simulated(async (shared) => {
    await expect(shared.once('k', () => result)).rejects.toMatchObject({
      code: 'invalid-argument',
      retryable: false,
      message: expect.stringContaining(advice),
    });
    expect(await shared.once('k', () => 'ran')).toBe('ran');
  }),
);

test('a Response that is not ok is a retryable failure with its Retry-After, also among promises', () =>
  simulated(async (shared) => {
    const failed = new Response('busy', { status: 503, headers: { 'retry-after': '7' } });
    const call = shared.once('k', () => [Promise.resolve(new Response()), Promise.resolve(failed)]);
    await expect(call).rejects.toMatchObject({ code: 'unavailable', retryable: true, retryAfterMs: 7000 });
    expect(failed.bodyUsed).toBe(true);
  }));

test('data that only resembles a failure is a result', () =>
  simulated(async (shared) => {
    expect(await shared.once('a', () => ({ ok: false, status: 500 }))).toEqual({ ok: false, status: 500 });
    await shared.once('b', () => effect('~effect/Effect', 'Exit'));
    await shared.once('c', () => Object.defineProperty({}, 'subscribe', { get: () => expect.unreachable() }));
    const end = await shared.sagas('s', [{ name: 'a', run: () => ({ kind: 'stuck' }) }]).run('1', 0);
    expect(end.kind).toBe('completed');
  }));

test('lazy queries are executed, also in an array', () =>
  simulated(async (shared, env) => {
    const sent = new Set<string>();
    const query = (name: string) => ({ then: (done: () => void) => sent.add(name) && done() });
    await shared.outbox().send(undefined, { key: 'k', body: 1 });
    void shared.outbox().relay(() => [query('delivery')]);
    const failing = () => [query('job'), Promise.reject(new Error('no'))];
    await shared.cron('j', { everyMs: 1000, onError: () => query('onError') }, failing);
    await shared.sagas('s', [{ name: 'a', run: () => [query('step')] }]).run('1', 0);
    await sleep(env, 2000);
    await shared.close();
    expect([...sent].sort()).toEqual(['delivery', 'job', 'onError', 'step']);
  }));

test('work that returns an array with a rejection ends only when every element has settled', () =>
  simulated(async (shared, env) => {
    const ended = vi.fn();
    const failing = shared.once('k', () => [sleep(env, 100).then(ended), Promise.reject(new Error('no'))]);
    await expect(failing).rejects.toThrow('no');
    expect(ended).toHaveBeenCalled();
  }));

test('a cache does not keep a failed Response, and bytes are not a key', async () => {
  await using shared = memory({ onWarning() {} });
  const cache = shared.cache('c', async () => new Response('', { status: 500 }), { freshMs: 1000 });
  await expect(cache.get('k')).rejects.toThrow('status 500');
  await expect(cache.get(Buffer.of(200) as never)).rejects.toThrow('not bytes');
});

test('a step that returns a compensated saga fails its own saga', () =>
  simulated(async (shared) => {
    const payments = shared.sagas('payments', [{ name: 'charge', run: () => Promise.reject(new SagaRefusal('no')) }]);
    const orders = shared.sagas('orders', [{ name: 'pay', run: () => payments.run('1', {}), compensate() {} }]);
    expect(await orders.run('1', {})).toMatchObject({ kind: 'compensated' });
  }));

test('a lock is held until an array of promises has settled', () =>
  simulated(async (shared, env) => {
    const [isHeld] = await shared.lock('k').run((held) => [sleep(env, 100).then(() => held.isHeld)]);
    expect(await isHeld).toBe(true);
  }));

test('a generator returned under a lock is refused, because it would run after the release', () =>
  simulated(async (shared) => {
    await expect(shared.lock('x').run(async function* () {})).rejects.toThrow(/lock .* a generator/);
  }));
