/** Callers who do not stand still while they wait. */
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';
import { limitDispatch } from './limit-dispatch.ts';
import { limitFetch } from './limit-fetch.ts';

test('a rate is used up, and not exceeded, though far more come than it allows, and give up after a second', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('bank', { perSecond: 10, burst: 1 });
    const passed: number[] = [];
    for (let i = 0; i < 500; i++) {
      const patience = new AbortController();
      void pause(env, 1003).then(() => patience.abort());
      limit.take(patience).then(
        () => passed.push(env.clock.monotonic()),
        () => {},
      );
      await pause(env, 20);
    }
    expect(passed.length).toBeGreaterThan(95);
    expect(Math.min(...passed.slice(1).map((at, i) => at - passed[i]!))).toBeGreaterThan(99);
  }));

test('a request is sent as it was given, though its caller has changed it since', () =>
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

test('a request whose body fails while it waits is not sent, and fails with that', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('bank', { perSecond: 1 });
    await limit.take();
    const [body, failure, told] = [new PassThrough(), new Error('no such file'), [] as unknown[]];
    limitDispatch(limit)(() => told.push('sent') > 0)({ body }, { onError: (error: Error) => told.push(error) });
    body.emit('error', failure);
    await pause(env, 2000);
    expect(told).toEqual([failure]);
  }));
