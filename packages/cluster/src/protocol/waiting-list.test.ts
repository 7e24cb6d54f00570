import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { CoreError } from './errors.ts';
import { Waiter, WaitingList } from './waiting-list.ts';

/** Runs `body` on a machine with virtual time. */
async function withList(
  max: number,
  body: (list: WaitingList, sleep: (ms: number) => Promise<void>) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1n });
  world.node('a').start(() => {});
  const done = world.node('a').call(async (env) => {
    using list = new WaitingList(env, max);
    const { clock, timers } = env;
    await body(
      list,
      (ms) =>
        new Promise((resolve) => timers.at((clock.monotonic() + ms) as ReturnType<typeof clock.monotonic>, resolve)),
    );
  });
  await world.settle(done);
}

describe('a pending call', () => {
  test('settles with its response and ignores later events', () =>
    withList(2, async (list) => {
      const call = new Waiter<number>('ask');
      expect(list.enter(call, undefined, 100)).toBeUndefined();
      call.resolve(7);
      call.resolve(8);
      call.handleEvent();
      expect(await call.promise).toBe(7);
      expect([call.settled, list.size]).toEqual([true, 0]);
    }));

  test('fails at its deadline, and no earlier, with its outcome at that time', () =>
    withList(10, async (list, sleep) => {
      const ends: string[] = [];
      const start = (name: string, timeoutMs: number): Waiter<void> => {
        const call = new Waiter<void>(name);
        list.enter(call, { timeoutMs }, 0);
        call.promise.catch((error: { outcome: string }) => ends.push(`${name} ${error.outcome}`));
        return call;
      };
      start('long', 300);
      start('short', 100).outcome = 'unknown';
      start('answered', 150).resolve();
      await sleep(90);
      expect(ends).toEqual([]);
      await sleep(20);
      expect(ends).toEqual(['short unknown']);
      await sleep(200);
      expect(ends).toEqual(['short unknown', 'long not-applied']);
    }));

  test('fails on abort, and always removes its listener', () =>
    withList(10, async (list) => {
      let listening = 0;
      const controller = new AbortController();
      const { signal } = controller;
      const add = signal.addEventListener.bind(signal);
      const remove = signal.removeEventListener.bind(signal);
      signal.addEventListener = (...args: Parameters<typeof add>) => {
        listening += 1;
        add(...args);
      };
      signal.removeEventListener = (...args: Parameters<typeof remove>) => {
        listening -= 1;
        remove(...args);
      };
      const [answered, aborted] = [new Waiter<number>('one'), new Waiter<number>('two')];
      list.enter(answered, { signal }, 100);
      list.enter(aborted, { signal }, 100);
      answered.resolve(1);
      expect(listening).toBe(1);
      controller.abort(new Error('why'));
      await expect(aborted.promise).rejects.toMatchObject({ code: 'aborted', cause: { message: 'why' } });
      expect(listening).toBe(0);
      const late = list.enter(new Waiter('late'), { signal }, 100);
      expect(late).toMatchObject({ code: 'aborted', outcome: 'not-applied' });
    }));
});

test('a full list rejects calls until one settles', () =>
  withList(2, async (list) => {
    const calls = [1, 2, 3].map((i) => new Waiter<number>(`call ${i}`));
    expect(list.enter(calls[0]!, undefined, 100)).toBeUndefined();
    expect(list.enter(calls[1]!, undefined, 100)).toBeUndefined();
    expect(list.enter(calls[2]!, undefined, 100)).toMatchObject({ code: 'too-many-requests', retryable: true });
    calls[0]!.resolve(1);
    expect(list.enter(calls[2]!, undefined, 100)).toBeUndefined();
    expect(calls[2]!.id).not.toBe(calls[0]!.id);
    expect(list.find(calls[0]!.id)).toBeUndefined();
    expect(list.find(calls[2]!.id)).toBe(calls[2]);
    calls[1]!.resolve(1);
    calls[2]!.resolve(1);
  }));

test('does not reuse an id whose response may still arrive', () =>
  withList(10, async (list) => {
    class Sent extends Waiter<number> {
      override get awaited(): boolean {
        return true;
      }
    }
    const given = new Sent('slow');
    list.enter(given, undefined, 1000);
    given.promise.catch(() => {});
    const { id } = given;
    given.reject(new CoreError('aborted', 'given up'));
    for (let i = 0; i < 5000; i++) {
      const call = new Waiter<number>('fast');
      list.enter(call, undefined, 1000);
      expect(call.id).not.toBe(id);
      call.resolve(i);
    }
    expect(list.find(id)).toBeUndefined();
    expect(list.settleLate(id)).toBe(given);
    expect(list.settleLate(id)).toBeUndefined();
    expect([...list.late]).toEqual([]);
  }));
