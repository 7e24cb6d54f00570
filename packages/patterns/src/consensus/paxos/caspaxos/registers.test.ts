import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, test } from 'vitest';
import { Instant } from '../../../base/index.ts';
import { FakeTime, settle } from '../../../resilience/world.fixture.ts';
import { type Accepted, type Ballot, NodeId } from '../ballot.ts';
import { majorityConfiguration } from './configuration.ts';
import type { Held } from './held.ts';
import { growthSteps } from './membership-change.ts';
import type { RegisterRequest, RegisterResponse } from './messages.ts';
import { newRegisterProposer } from './proposer/register-proposer.ts';
import { RegisterAcceptor, type RegisterAcceptorEffect } from './register-acceptor.ts';
import { Cluster, ids, members } from './registers.fixture.ts';
import { Registers } from './registers.ts';
import { ballotOf as b } from './solo.fixture.ts';

const increment = (current: number | undefined): number => (current ?? 0) + 1;

describe('registers', () => {
  test('are changed, read and deleted by any proposer', async () => {
    const cluster = new Cluster();
    const [one, two] = cluster.proposers as [Registers<number>, Registers<number>];
    expect(await cluster.ends(one.read('x'))).toBeUndefined();
    expect(await cluster.ends(one.change('x', increment))).toBe(1);
    expect(await cluster.ends(two.change('x', increment))).toBe(2);
    expect(await cluster.ends(one.change('x', increment))).toBe(3);
    expect(await cluster.ends(two.read('x'))).toBe(3);
    expect(await cluster.ends(two.delete('x'))).toMatchObject({ key: 'x', ballot: { node: 2 } });
    expect(await cluster.ends(one.read('x'))).toBeUndefined();
  });

  test('decide once', async () => {
    const cluster = new Cluster();
    const [one, two] = cluster.proposers as [Registers<number>, Registers<number>];
    expect(await cluster.ends(Promise.all([one.decideOnce('x', 10), one.decideOnce('x', 20)]))).toEqual([10, 10]);
    expect(await cluster.ends(two.decideOnce('x', 30))).toBe(10);
  });

  test('can decide on null, but not on undefined', async () => {
    const cluster = new Cluster();
    const registers = cluster.proposers[0] as unknown as Registers<number | null | undefined>;
    expect(await cluster.ends(registers.decideOnce('x', null))).toBeNull();
    expect(await cluster.ends(registers.decideOnce('x', 7))).toBeNull();
    await expect(registers.decideOnce('y', undefined)).rejects.toThrow('other than undefined');
  });

  test('run each change function in its caller’s async context, however many are queued', async () => {
    const cluster = new Cluster();
    const user = new AsyncLocalStorage<string>();
    const asked: string[] = [];
    const calls = ['ann', 'ben', 'cat', 'dan'].map((name, at) =>
      user.run(name, () =>
        cluster.proposers[at % 2]!.change('x', (current) => {
          asked.push(`${name} as ${user.getStore()}`);
          return increment(current);
        }),
      ),
    );
    await cluster.ends(Promise.all(calls));
    for (const line of asked) expect(line).toMatch(/^(\w+) as \1$/);
    expect(await cluster.ends(cluster.proposers[0]!.read('x'))).toBe(4);
  });

  test('reject an asynchronous change function, and keep their value', async () => {
    const cluster = new Cluster();
    const [one] = cluster.proposers as [Registers<number>, Registers<number>];
    await cluster.ends(one.change('x', increment));
    for (const change of [async () => 5, () => Promise.reject(new Error('not heard'))])
      await expect(cluster.ends(one.change('x', change as never))).rejects.toThrow('a value, not a promise');
    expect(await cluster.ends(one.read('x'))).toBe(1);
  });

  test('treat a numeric key as its decimal string', async () => {
    const cluster = new Cluster();
    const [one, two] = cluster.proposers as [Registers<number>, Registers<number>];
    await cluster.ends(one.change(7 as never, increment));
    expect(await cluster.ends(two.change('7', increment))).toBe(2);
  });

  test('apply all concurrent changes from both proposers', async () => {
    const cluster = new Cluster();
    const calls = Array.from({ length: 20 }, (_, at) => cluster.proposers[at % 2]!.change('x', increment));
    const ended = Promise.allSettled(calls);
    await cluster.time.advance(60_000);
    const results = await ended;
    const values = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    expect(new Set(values).size).toBe(values.length);
    const total = await cluster.proposers[0]!.read('x');
    expect(total).toBeGreaterThanOrEqual(values.length);
    expect(total).toBeLessThanOrEqual(20);
  });

  test('take one round trip when the same proposer changes them again', async () => {
    const cluster = new Cluster();
    await cluster.proposers[0]!.change('x', increment);
    const before = cluster.sent;
    await cluster.proposers[0]!.change('x', increment);
    expect(cluster.sent - before).toBe(3);
  });

  test('keep their value and reject when the function throws', async () => {
    const [one] = new Cluster().proposers as [Registers<number>];
    await one.change('x', increment);
    const failing = (): number => {
      throw new TypeError('no');
    };
    await expect(one.change('x', failing)).rejects.toThrow(TypeError);
    expect(await one.read('x')).toBe(1);
  });

  test('send nothing before a round is reserved, and respond only after a write is durable', async () => {
    const cluster = new Cluster();
    let release = (): void => {};
    cluster.save = () =>
      new Promise<void>((resolve) => {
        release = resolve;
      });
    const call = cluster.proposers[0]!.change('x', increment);
    await settle();
    expect(cluster.sent).toBe(0);
    cluster.write = () => new Promise<void>(() => {});
    release();
    await settle();
    expect(cluster.sent).toBe(3);
    expect(cluster.proposers[0]!.configuration.version).toBe(1);
    const ended = expect(call).rejects.toMatchObject({ code: 'timed-out', outcome: 'not-applied', retryable: true });
    await cluster.time.advance(10_000);
    await ended;
  });

  test('fail permanently when the record cannot be saved', async () => {
    const cluster = new Cluster();
    cluster.save = () => Promise.reject(new Error('no space'));
    const failure = { code: 'disk-failed', outcome: 'unknown', retryable: false };
    await expect(cluster.proposers[0]!.change('x', increment)).rejects.toMatchObject(failure);
    await expect(cluster.proposers[0]!.read('x')).rejects.toMatchObject(failure);
    expect(cluster.sent).toBe(0);
  });

  test('save only the latest record of a batch', async () => {
    const cluster = new Cluster({ roundsPerWrite: 1 });
    await cluster.proposers[0]!.change('w', increment);
    await Promise.all(['x', 'y', 'z'].map((key) => cluster.proposers[0]!.change(key, increment)));
    expect(cluster.saved.map(({ reservedRound }) => reservedRound)).toEqual([1, 2, 5, 8]);
  });

  test('reject their pending calls when closed', async () => {
    const cluster = new Cluster();
    for (const id of ids) cluster.down.add(id);
    const call = cluster.proposers[0]!.read('x');
    cluster.proposers[0]![Symbol.dispose]();
    await expect(call).rejects.toMatchObject({ code: 'closed', outcome: 'unknown' });
    expect(cluster.time.pending).toBe(0);
    await expect(cluster.proposers[0]!.change('x', increment)).rejects.toMatchObject({ code: 'closed' });
  });

  test('stay available with a minority down, but not with a majority', async () => {
    const cluster = new Cluster();
    cluster.down.add(ids[0]!);
    expect(await cluster.proposers[0]!.change('x', increment)).toBe(1);
    cluster.down.add(ids[1]!);
    const ended = expect(cluster.proposers[0]!.change('x', increment)).rejects.toMatchObject({
      code: 'timed-out',
      outcome: 'unknown',
    });
    await cluster.time.advance(10_000);
    await ended;
  });

  test('are erased by a collection, from every server, unless they are in use again', async () => {
    const cluster = new Cluster();
    const [one, two] = cluster.proposers as [Registers<number>, Registers<number>];
    await one.change('x', increment);
    await one.change('y', increment);
    const tombstones = [await one.delete('x'), await one.delete('y')];
    await cluster.ends(two.change('y', increment));
    expect([...cluster.servers[0]!.keys()]).toEqual(['x', 'y']);
    const collecting = cluster.administrator.collect(tombstones, members, (key) => one.rewrite(key, 'everywhere'));
    expect(() => cluster.administrator.collect(tombstones, members, async () => undefined)).toThrow(/is in progress/);
    expect(await cluster.ends(collecting)).toEqual({ erased: ['x'], kept: ['y'] });
    for (const server of cluster.servers.slice(0, 3)) expect([...server.keys()]).toEqual(['y']);
    expect(await cluster.ends(one.read('y'))).toBe(1);
    expect(await cluster.ends(one.change('x', increment))).toBe(1);
    expect(cluster.administrator.isBusy).toBe(false);
    expect(cluster.time.pending).toBe(0);
    // These messages belong to a collection that has ended, and there is nothing to stop.
    cluster.administrator.receive(members[0]!, { kind: 'ages-required', run: '1.1' });
    cluster.administrator[Symbol.dispose]();
    expect(cluster.administrator.isBusy).toBe(false);
  });

  test('are neither erased nor lost while a server is unreachable', async () => {
    const cluster = new Cluster();
    const [one] = cluster.proposers as [Registers<number>];
    const tombstone = await one.delete('x');
    cluster.down.add(ids[2]!);
    const collected = cluster.administrator.collect([tombstone], members, (key) => one.rewrite(key, 'everywhere'));
    expect(await cluster.ends(collected)).toEqual({ erased: [], kept: ['x'] });
    expect(await cluster.administrator.collect([], members, async () => undefined)).toEqual({ erased: [], kept: [] });
  });

  test('are copied to an added fourth server by the rescan', async () => {
    const cluster = new Cluster();
    const [one, two] = cluster.proposers as [Registers<number>, Registers<number>];
    await one.change('x', increment);
    const rescan = async (): Promise<void> => {
      for (const key of cluster.servers[0]!.keys()) await two.rewrite(key, 'quorum');
    };
    await cluster.ends(cluster.administrator.changeAcceptors(growthSteps(one.configuration, ids[3]!), rescan));
    expect(one.configuration).toEqual(two.configuration);
    expect([...cluster.servers[3]!.keys()]).toEqual(['x']);
    cluster.down.add(ids[0]!);
    expect(await cluster.ends(one.change('x', increment))).toBe(2);
  });

  test('keep working when a rescan fails', async () => {
    const cluster = new Cluster();
    const [one] = cluster.proposers as [Registers<number>];
    const steps = growthSteps(one.configuration, ids[3]!);
    const failing = cluster.administrator.changeAcceptors(steps, () => Promise.reject(new Error('later')));
    await expect(cluster.ends(failing)).rejects.toThrow('later');
    expect(await cluster.ends(one.change('x', increment))).toBe(1);
    cluster.down.add(NodeId.of(1));
    const waiting = cluster.administrator.changeAcceptors(steps, async () => {});
    cluster.administrator[Symbol.dispose]();
    await expect(waiting).rejects.toThrow('closed');
    expect(cluster.administrator.isBusy).toBe(false);
  });
});

/** One proposer, with the test acting as its acceptors. */
class Alone {
  readonly time = new FakeTime();
  readonly sent: RegisterRequest<number>[] = [];
  readonly registers: Registers<number>;

  constructor(draw = 0) {
    this.registers = new Registers<number>({
      self: NodeId.of(1),
      random: () => draw,
      time: this.time,
      record: newRegisterProposer(majorityConfiguration(1, members)),
      save: async () => {},
      oneRoundTrip: false,
      send: (_, message) => this.sent.push(message as RegisterRequest<number>),
    });
  }

  /** Starts a read, and returns it with its query id. */
  ask(): { readonly read: Promise<number | undefined>; readonly id: number } {
    const read = this.registers.read('x');
    return { read, id: (this.sent.at(-1) as Extract<RegisterRequest<number>, { readonly kind: 'query' }>).id };
  }

  answer(id: number, accepted: Accepted<Held<number>> | undefined): void {
    for (const from of members) this.registers.receive(from, { kind: 'queried', key: 'x', id, accepted });
  }

  /** Delivers a quorum of promises, and waits until the change function has been called. */
  async promise(round: number, ...told: readonly (Accepted<Held<number>> | undefined)[]): Promise<void> {
    for (const [at, accepted] of told.entries())
      this.registers.receive(ids[at]!, { kind: 'promise', key: 'x', ballot: b(round), accepted });
    await settle();
  }

  /** Has all acceptors reject the ballot, so that the next one is above `promised`. */
  async reject(round: number, promised: Ballot): Promise<void> {
    for (const id of members)
      this.registers.receive(id, { kind: 'rejected', key: 'x', ballot: b(round), why: 'outbid', promised });
    await this.time.advance(1_000);
  }

  accepted(round: number): void {
    for (const id of members) this.registers.receive(id, { kind: 'accepted', key: 'x', ballot: b(round) });
  }
}

describe('a function that throws in one round and not in another', () => {
  const told = (ballot: Ballot, value: number, marks: readonly Ballot[]): Accepted<Held<number>> => ({
    ballot,
    value: { value, marks },
  });
  const story = async (change: (current: number | undefined) => number): Promise<number | undefined> => {
    const alone = new Alone();
    const call = alone.registers.change('x', change);
    await alone.promise(1, undefined, undefined);
    await alone.reject(1, b(4, 2));
    await alone.promise(5, undefined, told(b(4, 2), 7, [b(4, 2)]));
    await alone.reject(5, b(8, 3));
    // Another proposer has found the first round's result and built on it.
    await alone.promise(9, told(b(8, 3), 2, [b(1), b(8, 3)]), undefined);
    alone.accepted(9);
    return call;
  };

  test('changes the register if it succeeded in the round that took effect', async () => {
    const call = story((current) => {
      if (current !== undefined) throw new TypeError('no');
      return 1;
    });
    expect(await call).toBe(1);
  });

  test('rejects the call if it threw in the round that took effect', async () => {
    const call = story((current) => {
      if (current === undefined) throw new TypeError('no');
      return 1;
    });
    await expect(call).rejects.toThrow(TypeError);
  });
});

test('calls from within a change are made in their order', async () => {
  const alone = new Cluster().proposers[0]!;
  const calls: Promise<number | undefined>[] = [];
  await alone.change('x', () => {
    for (const digit of [1, 2]) calls.push(alone.change('y', (current) => (current ?? 0) * 10 + digit));
    return 0;
  });
  expect(await Promise.all(calls)).toEqual([1, 12]);
});

test('with a synchronous transport, thousands of queued calls complete', async () => {
  const out: RegisterAcceptorEffect<number>[] = [];
  const acceptor = new RegisterAcceptor<number>();
  const registers: Registers<number> = new Registers<number>({
    self: NodeId.of(1),
    random: () => 0,
    time: new FakeTime(),
    record: newRegisterProposer(majorityConfiguration(1, members.slice(0, 1))),
    roundsPerWrite: 10_000,
    save: async () => {},
    send: (to, message) => {
      acceptor.step(
        { kind: 'message', from: NodeId.of(1), message: message as RegisterRequest<number> },
        Instant.of(0),
        out,
      );
      for (const effect of out.splice(0))
        if (effect.kind === 'send') registers.receive(to, effect.message as RegisterResponse<number>);
    },
  });
  const results = await Promise.all(Array.from({ length: 4_000 }, () => registers.change('x', increment)));
  expect(results.at(-1)).toBe(4_000);
});

describe('the id of a read', () => {
  test('is not reused after a restart, when a late response would be a stale read', async () => {
    const [before, after] = [new Alone(0.25), new Alone(0.75)];
    const { id: old } = before.ask();
    const { read, id } = after.ask();
    after.answer(old, undefined);
    after.answer(id, { ballot: b(1, 2), value: { value: 7, marks: [] } });
    expect(await read).toBe(7);
  });

  test('is from a block of 2 ** 20, chosen at start-up from 2 ** 32 blocks', () => {
    const first = [0, 2 ** -32, 0.5, 1 - 2 ** -32].map((draw) => new Alone(draw).ask().id);
    expect(first).toEqual([1, 2 ** 20 + 1, 2 ** 51 + 1, 2 ** 52 - 2 ** 20 + 1]);
  });
});

test('registers use one timer, which is rescheduled or cancelled when the deadline changes', async () => {
  const alone = new Alone();
  const { time, registers } = alone;
  const read = registers.read('x');
  expect([time.pending, time.armings]).toEqual([1, 1]);
  const other = registers.read('y');
  expect([time.pending, time.armings]).toEqual([1, 1]);
  await time.advance(100);
  expect(alone.sent.map((message) => (message.kind === 'query' ? message.key : message.kind))).toEqual(
    ['x', 'y', 'x', 'y'].flatMap((key) => [key, key, key]),
  );
  expect([time.pending, time.armings]).toEqual([1, 2]);
  for (const [at, key] of ['x', 'y'].entries())
    for (const from of members.slice(0, 2))
      registers.receive(from, { kind: 'queried', key, id: at + 1, accepted: undefined });
  expect(await Promise.all([read, other])).toEqual([undefined, undefined]);
  expect(time.pending).toBe(0);
  registers[Symbol.dispose]();
  registers[Symbol.dispose]();
});

test('a timer that fires too early is set again', () => {
  const armed: { readonly at: number; readonly run: () => void }[] = [];
  const registers = new Registers<number>({
    self: NodeId.of(1),
    random: () => 0,
    time: {
      clock: { monotonic: () => Instant.of(0) },
      timers: {
        at: (at, run) => {
          armed.push({ at, run });
          return { [Symbol.dispose]: () => {} };
        },
      },
    },
    record: newRegisterProposer(majorityConfiguration(1, members)),
    save: async () => {},
    send: () => {},
  });
  registers.read('x').catch(() => {});
  armed[0]!.run();
  expect(armed.map(({ at }) => at)).toEqual([100, 100]);
});

test('messages after closing are neither answered nor saved', async () => {
  const alone = new Alone();
  alone.registers[Symbol.dispose]();
  alone.registers[Symbol.dispose]();
  alone.registers.receive(NodeId.of(50), { kind: 'configure', configuration: majorityConfiguration(2, members) });
  await settle();
  expect(alone.sent).toEqual([]);
  expect(alone.registers.configuration.version).toBe(1);
  await expect(alone.registers.read('x')).rejects.toMatchObject({ code: 'closed', message: 'the proposer was closed' });
});

test('a proposer whose disk failed keeps that error when it is closed', async () => {
  const cluster = new Cluster();
  cluster.save = () => Promise.reject(new Error('no space'));
  const [one] = cluster.proposers as [Registers<number>];
  await expect(one.change('x', increment)).rejects.toMatchObject({
    code: 'disk-failed',
    cause: { message: 'no space' },
  });
  one[Symbol.dispose]();
  await expect(one.read('x')).rejects.toMatchObject({ code: 'disk-failed' });
});

test('closing registers from within a change ends it, and leaves no timer behind', async () => {
  const alone = new Alone();
  const call = alone.registers.change('x', () => {
    alone.registers[Symbol.dispose]();
    return 1;
  });
  const ended = expect(call).rejects.toMatchObject({ code: 'closed' });
  await alone.promise(1, undefined, undefined);
  await ended;
  expect(alone.time.pending).toBe(0);
  expect(alone.sent.map(({ kind }) => kind)).not.toContain('accept');
});

test('requests that arrive during a server’s write form one batch', async () => {
  const cluster = new Cluster();
  const releases: (() => void)[] = [];
  cluster.write = () => new Promise<void>((resolve) => releases.push(resolve));
  const calls = ['a', 'b', 'c'].map((key) => cluster.proposers[0]!.change(key, increment));
  await settle();
  while (cluster.written.length < 12 && releases.length > 0) {
    releases.shift()!();
    await settle();
  }
  await Promise.all(calls);
  expect(cluster.written[0]?.length).toBe(3);
});

test('a change function is not called if its call timed out after the promises arrived', async () => {
  const alone = new Alone();
  const seen: (number | undefined)[] = [];
  const call = alone.registers.change('x', (current) => seen.push(current));
  const ended = expect(call).rejects.toMatchObject({ code: 'timed-out' });
  await settle();
  // The quorum schedules the change function in a microtask, and the timeout fires before that microtask runs.
  for (const id of members)
    alone.registers.receive(id, { kind: 'promise', key: 'x', ballot: b(1), accepted: undefined });
  alone.time.advanceSync(60_000);
  await ended;
  expect(seen).toEqual([]);
});
