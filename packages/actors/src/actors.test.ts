import { sleep, WITHOUT_CODEC } from '@quorate/engines/internal';
import { memory } from '@quorate/engines/memory';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { decodeDirectory } from './directory/directory.ts';
import { handlerOf } from './host/record.ts';
import { decodeRecord } from './host/rows.ts';
import { type ActorsOptions, defineActor, inspectActors, startActors } from './index.ts';
import { counter, latch, NOT_APPLIED, next, one, times, two } from './simulation/counter.fixture.ts';
import { Fleet } from './simulation/fleet.fixture.ts';

describe('calls', () => {
  test('any process calls an actor, and the types are inferred', async () => {
    const { a, b, id } = await two();
    const added = await b.run((actors) => actors.counter(id).add(2));
    expectTypeOf(added).toEqualTypeOf<number>();
    expectTypeOf(a.actors.counter(id).write).parameters.toEqualTypeOf<[text: string]>();
    expect(added).toBe(2);
    expect(await a.run((actors) => actors.counter(id).add(undefined))).toBe(3);
    expect(await b.run((actors) => actors.counter('#%/ é😀').write('é😀\0'))).toBe('é😀\0');
  });

  test('concurrent calls to one actor, and to many, share their commits', async () => {
    const { a } = await one();
    const results = await a.run((actors) => Promise.all(times(300, () => actors.counter('hot').add())));
    expect(results).toEqual(times(300, (index) => index + 1));
    await a.run((actors) => Promise.all(times(100, (id) => actors.counter(`${id}`).add())));
    expect([a.count('actors.commit'), a.count('actors.load')]).toEqual([2, 2]);
  });

  test('responses and outgoing calls wait for the commit, and reads see only committed state', async () => {
    const fleet = new Fleet();
    const relay = defineActor('relay', {
      state: () => 0,
      calls: { set: (self) => ++self.state, pass: (self) => self.call(counter, 'x').add(self.state) },
      reads: { get: (self) => self.state },
    });
    const a = await fleet.start('a', { counter, relay });
    next(a, 'actors.commit', { delayMs: 500 });
    let responses = 0;
    const calls = a.begin((actors) =>
      Promise.all([actors.relay('r').set(), actors.relay('r').pass()].map((call) => call.finally(() => responses++))),
    );
    await fleet.wait(100);
    expect(await a.run((actors) => Promise.all([actors.relay('r').get(), actors.counter('x').count()]))).toEqual([
      0, 0,
    ]);
    expect(responses).toBe(0);
    expect(await fleet.settle(calls)).toEqual([1, 1]);
  });

  test('a key returns the stored result, refuses another call, and is deleted later', async () => {
    const { fleet, a } = await one({ ttlMs: 1e9 });
    const add = (amount: number) => a.run((actors) => actors.counter('x', { key: 'order' }).add(amount));
    expect([await add(5), await add(5)]).toEqual([5, 5]);
    await expect(add(6)).rejects.toMatchObject({ code: 'mismatch', ...NOT_APPLIED });
    a.node.pause(86_400_000);
    await fleet.wait(86_400_000 + 5000);
    expect(await add(6)).toBe(11);
  });

  test('a large result survives a lost response', async () => {
    const { fleet, a, b, id } = await two();
    const text = 'x'.repeat(140_000);
    next(a, 'actors.commit', { responseDelayMs: 200 });
    const written = b.begin((actors) => actors.counter(id).write(text));
    await fleet.wait(100);
    a.node.kill();
    expect(await fleet.settle(written)).toBe(text);
    expect(b.count('actors.commit')).toBe(0);
  });

  test('a call that cannot be confirmed says that its outcome is unknown', async () => {
    const { a } = await one();
    a.fate = ({ method }) => (method === 'actors.commit' ? { loses: 'response' } : undefined);
    const call = a.run((actors) => actors.counter('x', { timeoutMs: 500 }).add());
    await expect(call).rejects.toMatchObject({ code: 'timed-out', outcome: 'unknown' });
  });

  test('a handler that hangs is abandoned at its deadline, and a signal cancels the wait', async () => {
    const signals: AbortSignal[] = [];
    const slow = defineActor('slow', {
      state: () => 0,
      calls: {
        async hang(self) {
          self.state = 100;
          signals.push(self.signal);
          await latch().opened;
        },
        add: (self) => ++self.state,
      },
    });
    const a = await new Fleet().start('a', { slow }, { timeoutMs: 500 });
    await expect(a.run((actors) => actors.slow('x').hang())).rejects.toMatchObject({ code: 'timed-out' });
    expect(await a.run((actors) => actors.slow('x').add())).toBe(1);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    await expect(a.run((actors) => actors.slow('x', { signal: AbortSignal.abort('stop') }).add())).rejects.toBe('stop');
  });
});

describe('state', () => {
  test('an initial state is stored once a call has seen or set it, and not by a read or a failure', async () => {
    let codes = 0;
    const room = defineActor('room', {
      state: () => ({ code: ++codes }),
      calls: {
        open: (self) => self.state.code,
        ping: () => 'pong',
        fail: (self) => Promise.reject(new Error(`code ${self.state.code}`)),
      },
      reads: { peek: (self) => self.state.code },
    });
    const a = await new Fleet().start('a', { room });
    await a.run(({ room }) => Promise.allSettled([room('r').peek(), room('r').ping(), room('r').fail()]));
    expect(a.count('actors.commit')).toBe(0);
    const code = await a.run(({ room }) => room('r').open());
    expect(await a.run(({ room }) => Promise.all([room('r').open(), room('r').peek()]))).toEqual([code, code]);
    expect(a.count('actors.commit')).toBe(1);
  });

  test('sizes count the bytes of UTF-8', async () => {
    const { a } = await one({ valueBytesMax: 1000 });
    const write = (text: string) => a.run((actors) => actors.counter('x').write(text));
    expect(await write('я'.repeat(450))).toHaveLength(450);
    await expect(write('я'.repeat(500))).rejects.toThrow('has 1004 bytes');
    await expect(write('😀'.repeat(250))).rejects.toThrow('has 1004 bytes');
  });
});

describe('messages', () => {
  test('are delivered in order and once, also to a receiver that fails at first', async () => {
    let failures = 2;
    const ping = defineActor('ping', {
      state: () => [] as number[],
      calls: {
        start(self, count: number) {
          for (let index = 0; index < count; index++) self.send(pong, 'x').take(index);
        },
        back(self, index: number) {
          self.state.push(index);
        },
      },
      reads: { all: (self) => self.state },
    });
    const pong = defineActor('pong', {
      state: () => null,
      calls: {
        take(self, index: number) {
          self.send(ping, 'x').back(index);
          if (index === 120 && failures-- > 0) throw new Error('not now');
        },
      },
    });
    const fleet = new Fleet();
    const a = await fleet.start('a', { ping, pong });
    await a.run((actors) => actors.ping('x').start(150));
    await fleet.wait(5000);
    expect(await a.run((actors) => actors.ping('x').all())).toEqual(times(150, (index) => index));
    expect(a.warnings).toMatchObject([{ code: 'QUORATE_ACTOR_FAILED' }]);
    await expect(a.run((actors) => actors.ping('x').start(1001))).rejects.toMatchObject({
      reason: 'overloaded',
      ...NOT_APPLIED,
    });
  });
});

describe('life cycle', () => {
  test.each<[string, ActorsOptions, number]>([
    ['when idle', { idleMs: 100 }, 0],
    ['beyond activeMax', { activeMax: 5 }, 5],
    ['beyond memoryBytesMax', { memoryBytesMax: 35_000 }, 3],
  ])('actors leave memory %s, and keep their state', async (_when, options, active) => {
    const { fleet, a } = await one(options);
    await a.run((actors) => Promise.all(times(20, (id) => actors.counter(`${id}`).write(`${id}`.padEnd(5000)))));
    await fleet.wait(1000);
    expect((await fleet.inspect()).processes[0]!.activeActors).toBe(active);
    const states = await a.run((actors) => Promise.all(times(20, (id) => actors.counter(`${id}`).state())));
    expect(states.map(({ text }) => Number(text))).toEqual(times(20, (id) => id));
  });

  test('a removed actor starts afresh, and its row is deleted', async () => {
    const { fleet, a } = await one({ timeoutMs: 1000, ttlMs: 60_000 });
    await a.run((actors) =>
      Promise.all([actors.counter('x').add(), actors.counter('x').remind(100), actors.counter('x').remove()]),
    );
    await fleet.wait(62_000);
    expect(await a.run((actors) => actors.counter('x').state())).toEqual({ count: 0, rings: 0, text: '' });
    expect(await fleet.row('counter/x')).toBeUndefined();
  });

  test('newer code takes the shards and migrates states, and older code refuses them', async () => {
    const { fleet, a } = await one();
    await a.run((actors) => actors.counter('x').add(4));
    const newer = defineActor('counter', {
      version: 2,
      state: () => ({ total: 0 }),
      migrate: (old: { count: number }) => ({ total: old.count }),
      calls: { add: (self, amount: number) => (self.state.total += amount) },
    });
    const b = await fleet.start('b', { counter: newer });
    expect((await fleet.inspect()).processes.map(({ shards }) => shards)).toEqual([0, 8]);
    expect(await a.run((actors) => actors.counter('x').add(1))).toBe(5);
    await b.run((actors) => actors.close());
    await expect(a.run((actors) => actors.counter('x').add(1))).rejects.toMatchObject({
      reason: 'newer-state',
      ...NOT_APPLIED,
    });
  });

  test('shards are balanced over the hosts, and inspection shows the hot actors', async () => {
    const { fleet, id } = await two();
    const client = await fleet.start('c', { counter }, { clientOnly: true });
    void client.begin(async (actors, env) => {
      for (;;) await Promise.all([actors.counter(id).add(), sleep(env, 50)]);
    });
    await fleet.wait(1000);
    const { processes, hotActors } = await fleet.inspect();
    expect(processes.map(({ status, shards }) => `${status} ${shards}`)).toEqual(['active 4', 'active 4', 'client 0']);
    expect(hotActors).toMatchObject([{ type: 'counter', id, process: processes[0]!.id, callsPerSecond: 20 }]);
    expect(await inspectActors(memory())).toEqual([]);
  });

  test('closing the coordinator finishes pending calls, leaves the group and refuses new calls', async () => {
    const { fleet, a } = await one();
    expect(await a.run((actors) => Promise.all([actors.counter('x').add(), a.shared.close()]))).toEqual([1, undefined]);
    expect((await fleet.inspect()).processes).toEqual([]);
    await expect(a.run((actors) => actors.counter('x').add())).rejects.toMatchObject({
      code: 'closed',
      ...NOT_APPLIED,
    });
  });

  test('a shutdown lets a running call finish, although it outlasts the default handOverMs', async () => {
    const release = latch();
    const worker = defineActor('worker', {
      state: () => 0,
      calls: { work: (self) => release.opened.then(() => (self.signal.aborted ? 'aborted' : ++self.state)) },
    });
    const fleet = new Fleet();
    const a = await fleet.start('a', { worker });
    const call = a.begin((actors) => actors.worker('x').work());
    await fleet.wait(50);
    const closed = a.begin(() => a.shared.close({ jobsMs: 10_000 }));
    await fleet.wait(7000);
    await a.run(release.open);
    expect(await fleet.settle(Promise.all([call, closed]))).toEqual([1, undefined]);
  });

  test('a burst of slow calls to one actor does not block the event loop until it has ended', async () => {
    let [sinceIteration, longest] = [0, 0];
    const busy = defineActor('busy', {
      state: () => 0,
      calls: {
        compute(self) {
          for (const until = performance.now() + 5; performance.now() < until;);
          longest = Math.max(longest, ++sinceIteration);
          return ++self.state;
        },
      },
    });
    await using shared = memory();
    const actors = await startActors(shared, { busy });
    const timer = setInterval(() => (sinceIteration = 0), 1);
    await Promise.all(times(60, () => actors.busy('x').compute())).finally(() => clearInterval(timer));
    expect(longest).toBeLessThan(20);
  });

  test('a process recovers after the backend has lost its last commits', async () => {
    const { fleet, a } = await one();
    await a.run((actors) => actors.counter('x').add());
    const { args } = a.requests.findLast(({ method }) => method === 'actors.commit')!;
    const [{ shard, generation }] = args[1] as [{ shard: number; generation: number }];
    await fleet.onServer(({ actors }) => actors.claim('default', [{ shard, generation: generation + 1 }]));
    expect(await a.run((actors) => actors.counter('x').add())).toBe(2);
  });

  test('stored data in format 1 opens', () => {
    const row =
      '{"format":1,"version":2,"state":{"items":["t\\u00e9"]},"alarms":[{"name":"expire","position":"000mxj4k0w000000000001","dueAt":1800000000000,"failures":0}],"outbox":[{"to":"store/1","method":"ship","args":"[1]","position":"000mxj4k0w000000000002","dueAt":1800000001000,"attempts":0}],"receipts":[{"caller":"0f","floor":3,"until":1800000090000,"outcomes":[[3,"=1"]]}]}';
    expect(decodeRecord(WITHOUT_CODEC, 'decode', 'cart/ann', row)).toMatchObject({
      state: { version: 2, json: '{"items":["t\\u00e9"]}' },
      alarms: [{ name: 'expire' }],
      outbox: [{ to: 'store/1' }],
      receipts: [{ outcomes: [[3, '=1']] }],
    });
    const later =
      '{"format":1,"alarms":[{"name":"release#7","id":"7","args":"[\\"ann\\",\\"7\\"]","position":"000mxj4k0w000000000001","dueAt":1800000000000,"failures":1,"error":"no"}],"receipts":[{"caller":"0f","floor":3,"until":1800000090000,"last":4,"outcomes":[]}]}';
    const { alarms, receipts } = decodeRecord(WITHOUT_CODEC, 'decode', 'concert/friday', later);
    expect([alarms.map(handlerOf), receipts[0]!.last]).toEqual([['release'], 4]);
    const directory =
      '{"format":1,"secret":"s","members":[{"id":"m","node":7,"address":{"host":"a","port":1},"status":"active","leaseMs":10000,"types":{"cart":1}}],"shards":[[0,1800000000000,-1]]}';
    expect(decodeDirectory(new TextEncoder().encode(directory)).shards).toEqual([
      { owner: 'm', generation: 1_800_000_000_000, wanted: undefined },
    ]);
  });
});

describe('misuse', () => {
  test('a value that cannot be stored fails the call, names the value and leaves the state unchanged', async () => {
    const circular: { self?: unknown } = {};
    circular.self = circular;
    const values = {
      instance: new (class Cart {
        add(): void {}
      })(),
      symbol: Symbol(),
      circular,
      large: 'x'.repeat(300_000),
    };
    const box = defineActor('box', {
      state: () => ({ list: [] as unknown[] }),
      calls: {
        store: (self, name: keyof typeof values) => self.state.list.push(values[name]),
        give: (self, name: keyof typeof values) => self.state.list.push(1) && values[name],
        take: (self, _value: unknown) => self.state.list.push(1),
      },
      reads: { size: (self) => self.state.list.length },
    });
    const a = await new Fleet().start('a', { box });
    for (const name of Object.keys(values) as (keyof typeof values)[]) {
      const expected = {
        ...NOT_APPLIED,
        ...(name === 'large' ? { reason: 'too-large' } : { code: 'invalid-argument' }),
      };
      await expect(a.run((actors) => actors.box('x').store(name))).rejects.toMatchObject(expected);
      await expect(a.run((actors) => actors.box('x').give(name))).rejects.toMatchObject(expected);
      await expect(a.run((actors) => actors.box('x').take(values[name]))).rejects.toMatchObject(expected);
    }
    await expect(a.run((actors) => actors.box('x').store('instance'))).rejects.toThrow(
      'list[0] in the state of box/x is an instance of Cart',
    );
    expect(await a.run((actors) => actors.box('x').size())).toBe(0);
  });

  test('wrong definitions, options and ids are refused by name', async () => {
    const state = () => 0;
    expect(() => defineActor('a/b', { state, calls: {} })).toThrow('a/b');
    expect(() => defineActor('a', { state, calls: { then: state } })).toThrow('then');
    expect(() => defineActor('a', { state, calls: {}, version: 2 })).toThrow('migrate');
    expect(() => defineActor('a', { state, calls: { x: state }, reads: { x: state } })).toThrow('both');
    defineActor('a', {
      state,
      // @ts-expect-error: the name of an alarm is checked
      calls: { x: (self) => self.alarm('other', { delayMs: 1 }) },
      alarms: { ring: (self) => self.state },
    });
    await expect(startActors(memory(), { counter }, { ttlMS: 1 } as never)).rejects.toThrow('ttlMs');
    await expect(startActors(memory(), { counter }, { host: '0.0.0.0' })).rejects.toThrow('advertise');
    await expect(startActors(memory(), counter as never)).rejects.toThrow('{ cart }');
    const { fleet, a } = await one();
    for (const id of ['', 'x'.repeat(257), 7 as never]) expect(() => a.actors.counter(id)).toThrow('the id of counter');
    await expect(fleet.start('b', { other: defineActor('other', { state, calls: {} }) })).rejects.toMatchObject({
      code: 'mismatch',
    });
  });

  test('a process that the others cannot reach fails at start', async () => {
    const { fleet, a } = await one();
    await expect(fleet.start('b', { counter }, { advertise: 'b:9' })).rejects.toMatchObject({ reason: 'unreachable' });
    expect((await fleet.inspect()).processes).toHaveLength(1);
    expect(await a.run((actors) => actors.counter('x').add())).toBe(1);
  });
});
