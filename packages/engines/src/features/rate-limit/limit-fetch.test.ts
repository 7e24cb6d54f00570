import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { limitDispatch } from './limit-dispatch.ts';
import { limitFetch } from './limit-fetch.ts';

test('limitFetch sends each request when it is admitted, and none whose signal has aborted', () =>
  simulated(async (shared, env) => {
    const sent: [string, number][] = [];
    const start = env.clock.monotonic();
    const bank = limitFetch(
      async (path: string, _init?: { signal?: AbortSignal }) => sent.push([path, env.clock.monotonic() - start]),
      shared.limit('bank', { max: 2, windowMs: 60_000 }),
    );
    const controller = new AbortController();
    const requests = [bank('/a'), bank('/b'), bank('/c', { signal: controller.signal }), bank('/d')];
    controller.abort(new Error('enough'));
    const results = await Promise.allSettled(requests);
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled']);
    expect(sent).toEqual([
      ['/a', 0],
      ['/b', 0],
      ['/d', 60_000],
    ]);
  }));

test('limitFetch sends a request as it was passed, even if the caller modifies it', () =>
  simulated(async (shared) => {
    const own = async (url: URL, init?: { headers: Headers }) => `${url.search} ${init?.headers.get('page')}`;
    const fetch = limitFetch(own, shared.limit('bank', { perSecond: 1 }));
    const [url, init] = [new URL('http://bank.example'), { headers: new Headers() }];
    const calls = ['1', '2'].map((page) => {
      url.search = page;
      init.headers.set('page', page);
      return fetch(url, init);
    });
    expect(await Promise.all(calls)).toEqual(['?1 1', '?2 2']);
  }));

test('limitDispatch fails a request whose body fails during the wait, and does not send it', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('bank', { perSecond: 1 });
    await limit.acquire();
    const [body, failure, errors] = [new PassThrough(), new Error('no such file'), [] as unknown[]];
    limitDispatch(limit)(() => errors.push('sent') > 0)(
      { body },
      { onResponseError: (_: unknown, error: Error) => errors.push(error) },
    );
    body.emit('error', failure);
    await sleep(env, 2000);
    expect(errors).toEqual([failure]);
  }));

test('limitFetch fails a request whose body fails during the wait, and does not send it', () =>
  simulated(async (shared) => {
    const body = new PassThrough();
    const call = limitFetch(async (_url: string, _init?: object) => 'sent', shared.limit('bank', { perSecond: 1 }))(
      '/',
      { body },
    );
    body.emit('error', new Error('no such file'));
    await expect(call).rejects.toThrow('no such file');
  }));

test('limitFetch copies the headers of a Request, a Map and a list', () =>
  simulated(async (shared) => {
    const own = async (input: Request | string, init?: object) => new Request(input, init).headers.get('user');
    const fetch = limitFetch(own, shared.limit('bank', { perSecond: 1 }));
    const [url, map, list] = ['http://bank.example', new Map<string, string>(), ['']];
    const request = new Request(url);
    const calls = ['ann', 'ben'].flatMap((user) => {
      request.headers.set('user', user);
      map.set('user', user);
      list[0] = user;
      return [fetch(request), fetch(url, { headers: map }), fetch(url, { headers: { user: list } })];
    });
    expect((await Promise.all(calls)).join()).toBe('ann,ann,ann,ben,ben,ben');
  }));

test('limitDispatch refuses a handler of undici 6', () =>
  simulated(async (shared) => {
    const dispatch = limitDispatch(shared.limit('bank', { perSecond: 1 }))(() => true);
    expect(() => dispatch({}, { onError() {} })).toThrow('version 7 or later of undici');
  }));

test('limitFetch refuses the signal of the abort-controller package', () =>
  simulated(async (shared) => {
    const call = limitFetch(async () => 'sent', shared.limit('x', { max: 1, windowMs: 60_000 }));
    const signal = Object.assign(new EventTarget(), { aborted: false });
    await expect(call('a', { signal })).rejects.toThrow('the global AbortController');
  }));

test('limitFetch does not count the empty data URL with which clients detect their fetch', () =>
  simulated(async (shared) => {
    const limit = shared.limit('bank', { max: 1, windowMs: 60_000 });
    expect(await limitFetch(async (url: string) => url, limit)('data:,')).toBe('data:,');
    expect(await limit.remaining()).toBe(1);
    await limitFetch(async (url: string) => url, limit)('data:,rates');
    expect(await limit.remaining()).toBe(0);
  }));
