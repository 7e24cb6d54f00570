import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { sleep } from '../async/time.ts';
import { Warnings } from '../warnings.ts';
import { warnIfUnfinished } from './results.ts';

test('work that returns an Observable or a failed Response raises one warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await using shared = memory();
  await shared.once('fine', () => new Response());
  await shared.once('strict', () => Object.defineProperty({}, 'pipe', { get: () => expect.unreachable() }));
  for (const key of 'ab') await shared.once(key, () => ({ subscribe() {}, pipe() {} }));
  await shared.sagas('orders', [{ name: 'pay', run: () => new Response('', { status: 500 }) }]).run('7', {});
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringMatching(/once\(\) .* lastValueFrom/),
    expect.stringMatching(/saga .* status 500/),
  ]);
});

test('work that returns a generator raises a warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  warnIfUnfinished(new Warnings(), 'a job', (async function* () {})());
  expect(warn.mock.calls[0]?.[0]).toMatch(/a generator that is never iterated/);
});

test('work that returns a function raises a warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  warnIfUnfinished(new Warnings(), 'a delivery', () => {});
  expect(warn.mock.calls[0]?.[0]).toMatch(/a function that is never called/);
});

test.each([Symbol.for('effect/Effect'), '~effect/Effect'])(
  'work that returns an Effect raises a warning, and its Exit does not: %s',
  (mark) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    for (const _id of ['Exit', 'Effect'])
      warnIfUnfinished(new Warnings(), `${_id} ${typeof mark}`, { [mark]: {}, toJSON: () => ({ _id }) });
    expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringMatching(/^Effect .*runPromise/)]);
  },
);

test('work that returns a running child process raises a warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  warnIfUnfinished(new Warnings(), 'a backup', { exitCode: null, kill() {} });
  expect(warn.mock.calls[0]?.[0]).toMatch(/await its exit/);
});

test('lazy queries are executed, also in an array', () =>
  simulated(async (shared, env) => {
    const sent = new Set<string>();
    const query = (name: string) => ({ then: (done: () => void) => sent.add(name) && done() });
    await shared.outbox().send(undefined, { key: 'k', body: 1 });
    void shared.outbox().relay(() => [query('delivery')]);
    const failing = () => [query('job'), Promise.reject(new Error('no'))];
    await shared.job('j', { everyMs: 1000, onError: () => query('onError') }, failing);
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

test('an array of promises from a lock and a Response from a loader raise warnings, and bytes are not a key', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await using shared = memory();
  await shared.lock('k').run(() => [Promise.resolve()]);
  const cache = shared.cache('c', async () => new Response(), { freshMs: 1000 });
  await cache.get('k');
  expect(warn.mock.calls.join()).toMatch(/Promise.all.*its json/);
  await expect(cache.get(Buffer.of(200) as never)).rejects.toThrow('not bytes');
});

test('a step that returns a compensated saga raises a warning', () =>
  simulated(async (shared) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const payments = shared.sagas('payments', [{ name: 'charge', run: () => Promise.reject(new SagaRefusal('no')) }]);
    await shared.sagas('orders', [{ name: 'pay', run: () => payments.run('1', {}) }]).run('1', {});
    expect(warn.mock.calls.join()).toContain('a saga that was compensated');
  }));

test('a generator returned under a lock raises a warning, because it would run after the release', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await memory()
    .lock('x')
    .run(async function* () {});
  expect(warn.mock.calls[0]?.[0]).toMatch(/lock .* a generator/);
});
