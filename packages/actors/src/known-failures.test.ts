/** Failures that have been reported for Orleans, Akka, Dapr, Durable Objects and other actor systems. */
import { EngineError } from '@quorate/engines';
import { sleep } from '@quorate/engines/internal';
import { describe, expect, test } from 'vitest';
import { defineActor } from './index.ts';
import { counter, latch, NOT_APPLIED, next, one, times, two } from './simulation/counter.fixture.ts';
import { Fleet, LEASE_MS, type Process } from './simulation/fleet.fixture.ts';

describe('known failures of actor systems', () => {
  const hangs = (method: string) => (request: { method: string }) =>
    request.method === method ? { delayMs: 1e6 } : undefined;

  test('a hanging renewal does not leave two owners', async () => {
    const { fleet, a, b, id } = await two();
    await a.run((actors) => actors.counter(id).add());
    a.fate = ({ method }) => (method.startsWith('records.') ? { delayMs: 1e6 } : undefined);
    await fleet.wait(LEASE_MS);
    expect(await b.run((actors) => actors.counter(id).add())).toBe(2);
    expect([a.count('actors.commit'), b.count('actors.commit')]).toEqual([1, 1]);
  });

  test('an old activation stops working after a hand-over', async () => {
    const [signals, release] = [[] as AbortSignal[], latch()];
    const worker = defineActor('worker', {
      state: () => 0,
      calls: {
        async work(self) {
          if (signals.push(self.signal) === 1) await release.opened;
          return ++self.state;
        },
      },
    });
    const fleet = new Fleet();
    const [a, b] = [await fleet.start('a', { worker }, { handOverMs: 200 }), await fleet.start('b', { worker })];
    const id = await fleet.idOn(a, 'worker');
    const call = b.begin((actors) => actors.worker(id).work());
    await fleet.wait(50);
    await a.run((actors) => actors.close());
    await a.run(release.open);
    expect(await fleet.settle(call)).toBe(1);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
    expect(a.count('actors.commit')).toBe(0);
  });

  test('simultaneous starts activate an actor once', async () => {
    const fleet = new Fleet();
    const processes = ['a', 'b', 'c'].map((name) => fleet.launch(name, { counter }));
    const calls = processes.map((each) => each.started.then(() => each.actors.counter('x').add()));
    expect((await fleet.settle(Promise.all(calls))).sort()).toEqual([1, 2, 3]);
  });

  test('an alarm does not activate an actor on its former host', async () => {
    const { fleet, a } = await one();
    await a.run((actors) => Promise.all(times(16, (id) => actors.counter(`${id}`).remind(2000))));
    const b = await fleet.start('b', { counter });
    const id = await fleet.idOn(b, 'counter');
    a.requests.length = 0;
    await fleet.wait(2000);
    expect(JSON.stringify(a.requests.filter(({ method }) => method.startsWith('actors.')))).not.toContain(
      `"counter/${id}"`,
    );
    expect(await b.run((actors) => actors.counter(id).state())).toMatchObject({ rings: 1 });
  });

  test('a replaced actor does not answer from memory', async () => {
    const { fleet, a, b, id } = await two();
    await a.run((actors) => actors.counter(id).add());
    a.node.pause();
    await b.run((actors) => actors.counter(id).add());
    const stale = a.begin((actors) => actors.counter(id).count());
    a.node.resume();
    expect(await fleet.settle(stale)).toBe(2);
  });

  test('a write that times out but succeeds is applied once, without running the handler again', async () => {
    let runs = 0;
    const once = defineActor('once', { state: () => 0, calls: { add: (self) => ++runs && ++self.state } });
    const a = await new Fleet().start('a', { once });
    next(a, 'actors.commit', { responseDelayMs: 1e6 });
    expect([await a.run((actors) => actors.once('x').add()), runs, a.count('actors.commit')]).toEqual([1, 1, 2]);
  });

  test('a handler that throws leaves no state, alarm or message behind', async () => {
    const failing = defineActor('failing', {
      state: () => ({ items: [] as string[] }),
      calls: {
        add(self) {
          self.state.items.push('tea');
          self.alarm('ring', { delayMs: 1 });
          self.send(counter, 'x').add();
          throw Object.assign(new RangeError('sold out'), { code: 'SOLD_OUT' });
        },
      },
      reads: { items: (self) => self.state.items },
      alarms: { ring: (self) => self.state.items.push('ring') },
    });
    const a = await new Fleet().start('a', { failing, counter });
    await expect(a.run((actors) => actors.failing('x').add())).rejects.toMatchObject({
      name: 'RangeError',
      message: 'sold out',
      code: 'SOLD_OUT',
      ...NOT_APPLIED,
    });
    expect([await a.run((actors) => actors.failing('x').items()), a.count('actors.commit')]).toEqual([[], 0]);
  });

  test.each([
    { deferAfterFailures: undefined, whileBroken: ['a', 'b'], afterFix: ['a', 'b', 'bad', 'bad'] },
    { deferAfterFailures: Number.POSITIVE_INFINITY, whileBroken: ['a'], afterFix: ['a', 'bad', 'bad', 'b'] },
  ])(
    'a message that keeps failing is applied once after a fix (deferAfterFailures $deferAfterFailures)',
    async ({ deferAfterFailures, whileBroken, afterFix }) => {
      let isBroken = true;
      const log = defineActor('log', {
        state: () => [] as string[],
        calls: {
          add(self, line: string) {
            self.state.push(line);
            if (line === 'bad' && isBroken) throw new Error('broken');
          },
          lines: (self) => self.state,
        },
      });
      const sender = defineActor('sender', {
        state: () => 0,
        calls: {
          go(self) {
            for (const line of ['a', 'bad', 'bad', 'b']) self.send(log, 'x').add(line);
          },
        },
      });
      const fleet = new Fleet();
      const options = { deferAfterFailures, ttlMs: 20_000 };
      const a = await fleet.start('a', { log, sender }, options);
      await a.run((actors) => actors.sender('s').go());
      await fleet.wait(30_000);
      expect(await a.run((actors) => actors.log('x').lines())).toEqual(['a']);
      await fleet.wait(60_000);
      expect(await a.run((actors) => actors.log('x').lines())).toEqual(whileBroken);

      await a.run((actors) => actors.close());
      isBroken = false;
      const b = await fleet.start('b', { log, sender }, options);
      await fleet.wait(180_000);
      expect(await b.run((actors) => actors.log('x').lines())).toEqual(afterFix);
    },
  );

  test('an unwritable state is not retried in a loop, and does not fail its batch', async () => {
    const { fleet, a } = await one();
    const refusal = new EngineError('refused', 'too large', { reason: 'too-large' });
    a.fate = ({ method, args }) =>
      method === 'actors.commit' && JSON.stringify(args).includes('poison') ? { refusal } : undefined;
    const results = await a.run((actors) =>
      Promise.allSettled(times(8, (id) => actors.counter(`${id}`).write(id === 5 ? 'poison' : 'fine'))),
    );
    await fleet.wait(1000);
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([
      { reason: { reason: 'too-large', ...NOT_APPLIED } },
    ]);
    expect(a.count('actors.commit')).toBe(7);
    expect(await a.run((actors) => actors.counter('5').state())).toMatchObject({ text: '' });
  });

  test('the shards of a process that dies during its hand-over are taken within the lease time', async () => {
    const { fleet, a, b, id } = await two();
    a.fate = hangs('actors.commit');
    const call = b.begin((actors) => actors.counter(id).add());
    await fleet.wait(50);
    void a.begin((actors) => actors.close());
    await fleet.wait(50);
    a.node.kill();
    const killedAt = fleet.world.nowMs;
    expect(await fleet.settle(call)).toBe(1);
    expect(fleet.world.nowMs - killedAt).toBeLessThan(LEASE_MS + 1000);
  });

  test.each(['request', 'response'] as const)(
    'a release whose %s is lost does not leave its shard stuck',
    async (loses) => {
      const { fleet, a } = await one();
      let losses = 2;
      a.fate = ({ method, args }) =>
        method === 'records.put' && String(args[0]).endsWith('directory') && losses-- > 0 ? { loses } : undefined;
      const b = await fleet.start('b', { counter });
      await fleet.wait(1000);
      expect((await fleet.inspect()).processes.map(({ shards }) => shards)).toEqual([4, 4]);
      const id = await fleet.idOn(b, 'counter');
      expect(await a.run((actors) => actors.counter(id).add())).toBe(1);
    },
  );

  test('a rolling deployment fails no call, loses no buffered call, and the new processes keep working', async () => {
    const { fleet, a, b } = await two();
    const client = await fleet.start('client', { counter }, { clientOnly: true });
    let [isDeploying, calls, slowestMs] = [true, 0, 0];
    const load = client.begin(async (actors, env) => {
      for (; isDeploying; calls += 8) {
        const startedAt = env.clock.monotonic();
        await Promise.all(times(8, (id) => actors.counter(`${id}`).add()));
        slowestMs = Math.max(slowestMs, env.clock.monotonic() - startedAt);
        await sleep(env, 10);
      }
      await Promise.all(times(8, (id) => actors.counter(`${id}`).remind(500)));
    });
    for (const old of [a, b]) {
      await fleet.start(`${old.node.name}2`, { counter });
      await old.run((actors) => actors.close());
    }
    isDeploying = false;
    await fleet.settle(load);
    await fleet.wait(600);
    const states = await client.run((actors) => Promise.all(times(8, (id) => actors.counter(`${id}`).state())));
    expect(states).toMatchObject(times(8, () => ({ count: calls / 8, rings: 1 })));
    expect(slowestMs).toBeLessThan(200);
  });

  test('routes do not keep pointing at a host that only the backend can reach', async () => {
    const { fleet, a, b } = await two();
    await fleet.start('c', { counter });
    const id = await fleet.idOn(a, 'counter');
    fleet.world.net.unplug('a');
    expect(await b.run((actors) => actors.counter(id).add())).toBe(1);
    expect((await fleet.inspect()).processes[0]).toMatchObject({ status: 'isolated', shards: 0 });
  });

  test('an alarm whose handler fails is kept, and one set by its own handler is not erased', async () => {
    let failures = 2;
    const clock = defineActor('clock', {
      state: () => 0,
      calls: { start: (self) => self.alarm('tick', { delayMs: 100 }) },
      reads: { ticks: (self) => self.state },
      alarms: {
        tick(self) {
          if (++self.state < 3) self.alarm('tick', { delayMs: 100 });
          if (failures-- > 0) throw new Error('not now');
        },
      },
    });
    const fleet = new Fleet();
    const a = await fleet.start('a', { clock });
    await a.run((actors) => actors.clock('x').start());
    await fleet.wait(6000);
    expect(await a.run((actors) => actors.clock('x').ticks())).toBe(3);
    expect(a.warnings).toMatchObject([{ code: 'QUORATE_ACTOR_FAILED' }]);
  });

  test('overdue alarms fire once after a restart', async () => {
    const { fleet, a } = await one();
    await a.run((actors) => Promise.all(times(400, (id) => actors.counter(`${id}`).remind(1000))));
    a.node.kill();
    await fleet.wait(60_000);
    const b = await fleet.start('b', { counter });
    await fleet.wait(500);
    const states = await b.run((actors) => Promise.all(times(400, (id) => actors.counter(`${id}`).state())));
    expect(new Set(states.map(({ rings }) => rings))).toEqual(new Set([1]));
  });

  test('a timer that outlives its handler cannot change the actor', async () => {
    const late: (() => unknown)[] = [];
    const leaky = defineActor('leaky', {
      state: () => ({ count: 0 }),
      calls: {
        leak: (self) =>
          late.push(
            () => (self.state.count += 100),
            () => self.remove(),
          ),
        add: (self) => ++self.state.count,
      },
    });
    const a = await new Fleet().start('a', { leaky });
    await a.run((actors) => actors.leaky('x').leak());
    late[0]!();
    expect(late[1]).toThrow('after its handler had ended');
    expect(await a.run((actors) => actors.leaky('x').add())).toBe(1);
  });

  test('a process with another number of shards is refused', async () => {
    const { fleet } = await one();
    await expect(fleet.start('b', { counter }, { shards: 16 })).rejects.toMatchObject({ code: 'mismatch' });
  });

  test('a new caller gets a clear error for a new method on an old owner, and can use a new type', async () => {
    const { fleet, a } = await one();
    const newer = defineActor('counter', { state: () => 0, calls: { double: (self) => (self.state *= 2) } });
    const b = await fleet.start('b', { counter: newer });
    const id = await fleet.idOn(a, 'counter');
    await expect(b.run((actors) => actors.counter(id).double())).rejects.toMatchObject({
      reason: 'unknown-method',
      ...NOT_APPLIED,
    });
    const c = fleet.launch('c', {
      counter,
      added: defineActor('added', { state: () => 0, calls: { add: (self) => ++self.state } }),
    });
    const calls = c.started.then(() => Promise.all(times(8, (each) => c.actors.added(`${each}`).add())));
    expect(await fleet.settle(calls)).toEqual(times(8, () => 1));
  });

  test('a cycle of calls across processes is refused and changes nothing', async () => {
    const link = defineActor('link', {
      state: () => 0,
      calls: {
        async visit(self, path: string[]): Promise<number> {
          self.state += 1;
          await Promise.resolve();
          // Through the process's own handle, not `self.call`.
          const { actors } = self.id === onA ? a : b;
          return path.length === 0 ? self.state : actors.link(path[0]!).visit(path.slice(1));
        },
      },
    });
    const fleet = new Fleet();
    const a: Process<{ link: typeof link }> = await fleet.start('a', { link });
    const b: typeof a = await fleet.start('b', { link });
    const [onA, onB] = [await fleet.idOn(a, 'link'), await fleet.idOn(b, 'link')];
    const cycle = a.run((actors) => actors.link(onA).visit([onB, onA]));
    await expect(cycle).rejects.toMatchObject({ reason: 'call-cycle', ...NOT_APPLIED });
    await expect(cycle).rejects.toThrow(`link/${onA} waits for link/${onB} waits for link/${onA}`);
    expect(await a.run((actors) => actors.link(onA).visit([onB]))).toBe(1);
  });

  test('an overloaded actor refuses calls, and they are not retried', async () => {
    const { fleet, b, id } = await two({ mailboxMax: 10 });
    const results = await b.run((actors) => Promise.allSettled(times(25, () => actors.counter(id).add())));
    await fleet.wait(500);
    expect(results.slice(10)).toMatchObject(
      times(15, () => ({ reason: { reason: 'overloaded', retryable: true, ...NOT_APPLIED } })),
    );
    expect(await b.run((actors) => actors.counter(id).count())).toBe(10);
  });
});
