import { describe, expect, test } from 'vitest';
import { Deferred, FakeTime, outcomeOf, settle } from '../resilience/world.fixture.ts';
import { type ActorContext, type Handler, LocalActors, type LocalActorsOptions } from './index.ts';

type Context = ActorContext<string, string>;

class Bench {
  readonly time = new FakeTime();
  readonly actors: LocalActors<string, string>;
  readonly deadLetters: string[] = [];

  constructor(options: Partial<LocalActorsOptions> = {}) {
    this.actors = new LocalActors(this.time, {
      name: 'here',
      onDeadLetter: (actor, message, { why }) => this.deadLetters.push(`${actor} ${message} ${why}`),
      ...options,
    });
  }

  spawn(actor: string, handler: Handler<string, string>, options?: Parameters<typeof this.actors.spawn>[2]): this {
    this.actors.spawn(actor, () => handler, options);
    return this;
  }
}

const codeOf = (outcome: { error?: unknown }): unknown[] => {
  const { code, outcome: known } = outcome.error as { code: string; outcome: string };
  return [code, known];
};

describe('local actors', () => {
  test('handle one message at a time, even when the handler awaits', async () => {
    const gate = new Deferred<void>();
    const seen: string[] = [];
    const bench = new Bench().spawn('a', async (message) => {
      seen.push(`${message} begins`);
      if (message === '1') await gate.promise;
      seen.push(`${message} ends`);
      return message;
    });
    const answers = Promise.all([bench.actors.ask('a', '1'), bench.actors.ask('a', '2')]);
    await settle();
    expect(seen).toEqual(['1 begins']);
    gate.resolve();
    expect([await answers, seen]).toEqual([
      ['1', '2'],
      ['1 begins', '1 ends', '2 begins', '2 ends'],
    ]);
  });
  test('reply immediately if the handler is synchronous', async () => {
    const bench = new Bench().spawn('a', (message, { self }) => `${self} ${message}`);
    expect(await bench.actors.ask('a', 'x')).toBe('a x');
    expect(bench.time.pending).toBeLessThanOrEqual(1);
  });
  test('leave no timer that keeps the process alive', async () => {
    const gate = new Deferred<string>();
    const bench = new Bench().spawn('a', () => gate.promise);
    const answer = bench.actors.ask('a', 'x');
    await settle();
    expect(bench.time.pending).toBe(1);
    gate.resolve('here');
    expect(await answer).toBe('here');
    expect(bench.time.pending).toBe(0);
  });
  test('a timed-out ask has an unknown outcome, and its reply counts as late', async () => {
    const gate = new Deferred<string>();
    const bench = new Bench().spawn('a', () => gate.promise);
    const outcome = outcomeOf(bench.actors.ask('a', 'x', 100));
    await bench.time.advance(99);
    expect(outcome.state).toBe('pending');
    await bench.time.advance(1);
    expect(codeOf(outcome)).toEqual(['timed-out', 'unknown']);
    gate.resolve('late');
    await settle();
    expect(bench.actors.lateAnswers).toBe(1);
  });
  test('a nested ask inherits the deadline of its caller', async () => {
    const deadlines: unknown[] = [];
    const never = new Deferred<string>();
    const bench = new Bench()
      .spawn('inner', (_, { deadline }) => {
        deadlines.push(deadline);
        return never.promise;
      })
      .spawn('outer', (_, context: Context) => context.ask('inner', '?', 5_000));
    const outcome = outcomeOf(bench.actors.ask('outer', 'x', 100));
    await bench.time.advance(100);
    expect([deadlines, codeOf(outcome)]).toEqual([[100], ['timed-out', 'unknown']]);
    const late = outcomeOf(bench.actors.ask('outer', 'y', 50));
    await bench.time.advance(50);
    // `inner` is still handling the first ask, so the second never started.
    expect([late.state, deadlines.length]).toEqual(['failed', 1]);
  });
  test('a call back into a waiting actor is rejected immediately with the cycle', async () => {
    const bench = new Bench()
      .spawn('a', (_, context: Context) => context.ask('b', '?'))
      .spawn('b', (_, context: Context) => context.ask('a', '?'));
    const error = await bench.actors.ask('a', 'x').catch((reason) => reason);
    expect([error.code, error.cause.cause.circle]).toEqual(['failed', ['a', 'b', 'a']]);
    expect(bench.time.now).toBe(0);
  });
  test('a deadlock across two call chains is detected, and one chain continues', async () => {
    const gate = new Deferred<void>();
    const asking =
      (other: string): Handler<string, string> =>
      async (message, context) => {
        if (message === 'leaf') return 'fine';
        await gate.promise;
        return context.ask(other, 'leaf', 60_000).catch((error) => `${error.code}: ${error.message}`);
      };
    const bench = new Bench({ probeAfterMs: 500 }).spawn('a', asking('b')).spawn('b', asking('a'));
    const answers = Promise.all(['a', 'b'].map((actor) => bench.actors.ask(actor, 'root', 60_000)));
    gate.resolve();
    await bench.time.advance(500);
    expect((await answers).sort()).toEqual(['deadlock: b waits for a waits for b', 'fine']);
  });
  test('a reentrant actor handles a call from the actor that it awaits', async () => {
    const bench = new Bench()
      .spawn('a', (message, context: Context) => (message === 'back' ? 'yes' : context.ask('b', '?')), {
        reentrancy: 'call-chain',
      })
      .spawn('b', (_, context: Context) => context.ask('a', 'back'));
    expect(await bench.actors.ask('a', 'x')).toBe('yes');
  });
  test('a deadlock is detected through a reentrant actor that is handling the request', async () => {
    const gate = new Deferred<void>();
    const through =
      (other: string): Handler<string, string> =>
      async (_, context) => {
        await gate.promise;
        return context.ask(other, '?', 60_000).catch((error) => error.message);
      };
    const bench = new Bench({ probeAfterMs: 500 })
      .spawn('a', through('m'))
      .spawn('m', (_, context: Context) => context.ask('b', '?', 60_000), { reentrancy: 'always' })
      .spawn('b', through('a'));
    const outcomes = ['a', 'b'].map((actor) => outcomeOf(bench.actors.ask(actor, 'root', 60_000)));
    gate.resolve();
    await bench.time.advance(600);
    // The turn of `m` is the last in the cycle, so its ask is cancelled and it fails.
    expect(outcomes.map(({ value }) => value)).toEqual(['m failed', 'm failed']);
  });
  test('a handler runs until it returns or awaits before the next starts', async () => {
    const seen: string[] = [];
    const bench = new Bench()
      .spawn('a', (message, context: Context) => {
        seen.push('a begins');
        context.tell('b', message);
        seen.push('a ends');
        return '';
      })
      .spawn('b', () => {
        seen.push('b');
        return '';
      });
    bench.actors.tell('a', 'x');
    expect(seen).toEqual(['a begins', 'a ends', 'b']);
  });
  test('many synchronous turns do not overflow the stack', () => {
    let handled = 0;
    const bench = new Bench({ turnsPerTick: 100_000 }).spawn(
      'a',
      (message, context: Context) => {
        handled += 1;
        if (message === 'first') for (let i = 0; i < 20_000; i++) context.tell('a', '');
        return '';
      },
      { mailbox: { messagesMax: 100_000 } },
    );
    bench.actors.tell('a', 'first');
    expect([handled, bench.deadLetters, bench.actors.has('a')]).toEqual([20_001, [], true]);
  });
  test('a reply may be undefined', async () => {
    const actors = new LocalActors<string, undefined>(new FakeTime(), { name: 'here' });
    actors.spawn('a', () => () => undefined);
    expect(await actors.ask('a', 'x')).toBeUndefined();
  });
  test('an actor accepts messages again once its mailbox has space', async () => {
    const gate = new Deferred<string>();
    const bench = new Bench().spawn('a', () => gate.promise, { mailbox: { messagesMax: 1 } });
    for (const message of ['1', '2', '3']) bench.actors.tell('a', message);
    gate.resolve('done');
    await settle();
    expect([bench.actors.has('a'), await bench.actors.ask('a', '4')]).toEqual([true, 'done']);
  });
  test('enforce actorsMax and reject duplicate ids', () => {
    const bench = new Bench({ actorsMax: 1 }).spawn('a', () => 'first').spawn('b', () => '');
    expect([bench.actors.has('a'), bench.actors.has('b')]).toEqual([true, false]);
    expect(() => bench.spawn('a', () => 'second')).toThrow(/actor a exists/);
    return expect(bench.actors.ask('a', 'x')).resolves.toBe('first');
  });
  test('stash and unstash', async () => {
    let isOpen = false;
    const seen: string[] = [];
    const bench = new Bench().spawn('a', (message, context) => {
      if (message === 'open') {
        isOpen = true;
        context.unstash();
      } else if (!isOpen) {
        context.stash();
        return 'too early';
      } else seen.push(message);
      return message;
    });
    const early = bench.actors.ask('a', 'early');
    for (const message of ['open', 'late']) bench.actors.tell('a', message);
    expect([await early, seen]).toEqual(['early', ['early', 'late']]);
  });
  test('a rejected ask fails, and a rejected tell becomes a dead letter', async () => {
    const never = new Deferred<string>();
    const bench = new Bench().spawn('a', () => never.promise, { mailbox: { messagesMax: 1 } });
    bench.actors.tell('a', '1');
    bench.actors.tell('a', '2');
    bench.actors.tell('a', '3');
    const refused = outcomeOf(bench.actors.ask('a', '4'));
    const unknown = outcomeOf(bench.actors.ask('b', '5'));
    bench.actors.stop('a');
    never.resolve('');
    await settle();
    expect(bench.deadLetters).toEqual(['a 3 refused', 'a 2 stopped']);
    expect([codeOf(refused), codeOf(unknown), bench.actors.has('a')]).toEqual([
      ['refused', 'not-applied'],
      ['unknown-actor', 'not-applied'],
      false,
    ]);
  });
  test('yield to the event loop after turnsPerTick turns', async () => {
    let handled = 0;
    const bench = new Bench({ turnsPerTick: 10 }).spawn('a', (_, { self, tell }) => {
      handled += 1;
      return self + String(tell.length);
    });
    for (let i = 0; i < 25; i++) bench.actors.tell('a', '');
    expect(handled).toBe(10);
    await bench.time.advance(0);
    expect(handled).toBe(25);
  });
});

describe('a handler that throws', () => {
  const counting = (): Handler<string, string> => {
    let count = 0;
    return async (message) => {
      count += 1;
      if (message === 'fail') throw new Error('on purpose');
      return String(count);
    };
  };
  const after = async (onFailure: 'resume' | 'restart' | 'stop' | undefined) => {
    const bench = new Bench(onFailure === undefined ? {} : { onFailure: () => onFailure });
    bench.actors.spawn('a', counting);
    await bench.actors.ask('a', 'x');
    const failed = outcomeOf(bench.actors.ask('a', 'fail'));
    const next = outcomeOf(bench.actors.ask('a', 'x'));
    await settle();
    expect(codeOf(failed)).toEqual(['failed', 'unknown']);
    return next.value ?? codeOf(next);
  };
  test('is restarted, resumed or stopped, and keeps its mailbox unless stopped', async () => {
    expect([await after(undefined), await after('restart'), await after('resume'), await after('stop')]).toEqual([
      '1',
      '1',
      '3',
      ['stopped', 'not-applied'],
    ]);
  });
  test('is treated the same when it throws synchronously', async () => {
    const bench = new Bench();
    bench.actors.spawn('a', () => () => {
      throw new Error('on purpose');
    });
    const error = await bench.actors.ask('a', 'x').catch((reason) => reason);
    expect([error.code, error.cause.message, bench.actors.has('a')]).toEqual(['failed', 'on purpose', true]);
  });
  test('is stopped when it exceeds the restart intensity', async () => {
    const bench = new Bench({ intensity: { restartsMax: 2, withinMs: 1_000 } });
    bench.actors.spawn('a', counting);
    for (let i = 0; i < 3; i++) {
      expect(bench.actors.has('a')).toBe(true);
      await bench.actors.ask('a', 'fail').catch(() => undefined);
    }
    expect(bench.actors.has('a')).toBe(false);
  });
});

test('closing rejects pending and new asks', async () => {
  const never = new Deferred<string>();
  const bench = new Bench().spawn('a', () => never.promise);
  const waiting = outcomeOf(bench.actors.ask('a', '1'));
  bench.actors[Symbol.dispose]();
  const after = outcomeOf(bench.actors.ask('a', '2'));
  never.resolve('');
  await settle();
  expect([codeOf(waiting), codeOf(after), bench.time.pending]).toEqual([
    ['closed', 'unknown'],
    ['closed', 'not-applied'],
    0,
  ]);
});

describe('user callbacks that throw', () => {
  test('an actor whose handler cannot be recreated is stopped, and its asks are rejected', async () => {
    let made = 0;
    const bench = new Bench();
    bench.actors.spawn('a', () => {
      made += 1;
      if (made > 1) throw new Error('no more of these');
      return () => {
        throw new Error('boom');
      };
    });
    bench.spawn('b', (message) => message);
    const first = outcomeOf(bench.actors.ask('a', 'x'));
    const second = outcomeOf(bench.actors.ask('a', 'y'));
    await bench.time.advance(1);
    expect([codeOf(first), codeOf(second), bench.actors.has('a')]).toEqual([
      ['failed', 'unknown'],
      ['unknown-actor', 'not-applied'],
      false,
    ]);
    expect(await bench.actors.ask('b', 'z')).toBe('z');
  });

  test('a failed restart is retried within the restart intensity', async () => {
    let made = 0;
    const bench = new Bench({ intensity: { restartsMax: 2 } });
    bench.actors.spawn('a', () => {
      made += 1;
      if (made === 2) throw new Error('not yet');
      return (message) => {
        if (message === 'boom') throw new Error('boom');
        return `${made} ${message}`;
      };
    });
    const failed = outcomeOf(bench.actors.ask('a', 'boom'));
    await bench.time.advance(1);
    expect(codeOf(failed)).toEqual(['failed', 'unknown']);
    expect(await bench.actors.ask('a', 'x')).toBe('3 x');
  });

  test('an actor is stopped if onFailure throws, and queued work continues', async () => {
    const bench = new Bench({
      onFailure: () => {
        throw new Error('faulty');
      },
    });
    bench.spawn('b', (message) => message);
    bench.spawn('a', (message, context) => {
      context.tell('nobody', 'lost');
      throw new Error(message);
    });
    const outcome = outcomeOf(bench.actors.ask('a', 'x'));
    await bench.time.advance(1);
    expect([codeOf(outcome), bench.actors.has('a'), bench.deadLetters]).toEqual([
      ['failed', 'unknown'],
      false,
      ['nobody lost unknown-actor'],
    ]);
    expect(await bench.actors.ask('b', 'z')).toBe('z');
  });
});
