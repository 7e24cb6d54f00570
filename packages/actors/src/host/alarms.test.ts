import { sleep } from '@quorate/engines/internal';
import { describe, expect, test } from 'vitest';
import { type AlarmOptions, defineActor } from '../index.ts';
import { counter, latch, NOT_APPLIED, times } from '../simulation/counter.fixture.ts';
import { Fleet, type Process } from '../simulation/fleet.fixture.ts';

describe('alarms with an id and an argument', () => {
  const timer = defineActor('timer', {
    state: () => [] as unknown[],
    calls: {
      set(self, ...alarms: AlarmOptions[]) {
        for (const alarm of alarms) self.alarm('ring', alarm);
      },
      cancel: (self, id?: string) => self.cancelAlarm('ring', id),
    },
    reads: { rung: (self) => self.state },
    alarms: { ring: (self, argument, id) => self.state.push({ argument, id }) },
  });

  test('share a handler, are replaced and cancelled by id, and survive a restart', async () => {
    const fleet = new Fleet();
    const a = await fleet.start('a', { timer });
    await a.run(async (actors) => {
      const stub = actors.timer('t');
      await stub.set(...['a', 'b#é', 'c'].map((id) => ({ id, delayMs: 1000, argument: 'first' })));
      await stub.set({ id: 'a', delayMs: 2000, argument: { seat: 1 } }, { delayMs: 1500, argument: null });
      await stub.cancel('c');
      await actors.close();
    });
    const b = await fleet.start('b', { timer });
    await fleet.wait(2000);
    expect(await b.run((actors) => actors.timer('t').rung())).toEqual([
      { argument: 'first', id: 'b#é' },
      { argument: null },
      { argument: { seat: 1 }, id: 'a' },
    ]);
  });

  test('have limits', async () => {
    const a = await new Fleet().start('a', { timer }, { valueBytesMax: 40_000 });
    const set = (...alarms: AlarmOptions[]) => a.run((actors) => actors.timer('t').set(...alarms));
    const large = (id: string): AlarmOptions => ({ id, delayMs: 1e6, argument: 'я'.repeat(15_000) });
    for (const id of ['', 'x'.repeat(257), 7 as never])
      await expect(set({ id, delayMs: 1 })).rejects.toThrow('the id of an alarm');
    await set(large('a'));
    await expect(set(large('b'))).rejects.toMatchObject({ reason: 'too-large', ...NOT_APPLIED });
    await expect(set(...times(1000, (id) => ({ id: `${id}`, delayMs: 1e6 })))).rejects.toThrow('1000 alarms');
  });
});

describe('one type does not hold up another', () => {
  const withAlarm = (name: string, ring: () => unknown, limit?: { alarmsConcurrentMax: number }) =>
    defineActor(name, {
      ...limit,
      timeoutMs: 1e6,
      state: () => null,
      calls: { start: (self, runAt: number) => self.alarm('ring', { runAt }) },
      alarms: { ring },
    });

  test.each(['is removed', 'is stuck'])(
    'alarms fire on time behind the overdue ones of a type that %s',
    async (what) => {
      let [started, fired] = [0, 0];
      const trial = withAlarm('trial', () => ++started && latch().opened, { alarmsConcurrentMax: 3 });
      const order = withAlarm('order', () => fired++);
      const fleet = new Fleet();
      const a = await fleet.start('a', { trial, order }, { shards: 2 });
      const now = await fleet.onServer((backend) => backend.now());
      // Half of them share one due time.
      await a.run((actors) => Promise.all(times(800, (id) => actors.trial(`${id}`).start(now + 1000 + (id % 2) * id))));
      await a.run((actors) => Promise.all(times(10, (id) => actors.order(`${id}`).start(now + 15_000))));
      await a.run((actors) => actors.close());
      const b = await fleet.start('b', what === 'is removed' ? { order } : { order, trial }, { shards: 2 });
      await fleet.wait(now + 15_100 - (await fleet.onServer((backend) => backend.now())));
      expect({ started, fired }).toEqual({ started: what === 'is removed' ? 0 : 3, fired: 10 });
      expect(b.warnings.map(({ message }) => message.includes('the type trial'))).toEqual(
        what === 'is removed' ? [true] : [],
      );
      b.requests.length = 0;
      await fleet.wait(10_000);
      expect(b.count('actors.due')).toBeLessThan(10);
    },
  );

  test('a store that ignores where a scan starts is asked for larger pages', async () => {
    let fired = 0;
    const [trial, order] = [withAlarm('trial', () => {}), withAlarm('order', () => fired++)];
    const fleet = new Fleet();
    const store = await fleet.onServer(({ actors }) => actors);
    fleet.store = {
      claim: (...args) => store.claim(...args),
      load: (...args) => store.load(...args),
      commit: (...args) => store.commit(...args),
      keys: (...args) => store.keys(...args),
      due: (group, shards, until, limit) => store.due(group, shards, until, limit),
    };
    const a = await fleet.start('a', { trial, order }, { shards: 1 });
    const now = await fleet.onServer((backend) => backend.now());
    await a.run((actors) => Promise.all(times(100, (id) => actors.trial(`${id}`).start(now + 1000 + id))));
    await a.run((actors) =>
      actors
        .order('o')
        .start(now + 12_000)
        .then(() => actors.close()),
    );
    await fleet.start('b', { order }, { shards: 1 });
    await fleet.wait(12_000);
    expect(fired).toBe(1);
  });
});

describe('timeouts', () => {
  test.each(['message', 'alarm'] as const)('each %s of a batch has its own, and calls get in between', async (kind) => {
    let runs = 0;
    const work = async (self: { state: number }): Promise<void> => {
      runs += 1;
      await sleep(a.node.env, 200);
      self.state += 1;
    };
    const mailer = defineActor('mailer', {
      timeoutMs: 1500,
      state: () => 0,
      calls: {
        work,
        sent: (self) => self.state,
        alarm: (self) => times(30, (id) => self.alarm('work', { id: `${id}`, delayMs: 0 })).length,
        message: (self): number => times(30, () => self.send(mailer, 'm').work()).length,
      },
      alarms: { work },
    });
    const fleet = new Fleet();
    const a: Pick<Process<never>, 'node'> = fleet.launch('a', { mailer }, { timeoutMs: 100 });
    const process = a as Process<{ mailer: typeof mailer }>;
    await fleet.settle(process.started);
    await process.run((actors) => actors.mailer('m')[kind]());
    await fleet.wait(500);
    expect(await process.run((actors) => actors.mailer('m').sent())).toBeLessThan(10);
    await fleet.wait(7000);
    const sent = await process.run((actors) => actors.mailer('m').sent());
    expect({ sent, runs, warnings: process.warnings }).toEqual({ sent: 30, runs: 30, warnings: [] });
  });

  test("a type's timeout limits its calls, unless the call sets another", async () => {
    const slow = defineActor('slow', { timeoutMs: 300, state: () => null, calls: { hang: () => latch().opened } });
    const fleet = new Fleet();
    const a = await fleet.start('a', { slow, counter });
    const timeOf = async (timeoutMs?: number): Promise<number> => {
      const startedAt = fleet.world.nowMs;
      await expect(a.run((actors) => actors.slow('x', { timeoutMs }).hang())).rejects.toMatchObject({
        code: 'timed-out',
      });
      return Math.round((fleet.world.nowMs - startedAt) / 100);
    };
    expect([await timeOf(), await timeOf(900)]).toEqual([3, 9]);
    for (const limit of [{ timeoutMs: 0 }, { alarmsConcurrentMax: 0.5 }])
      expect(() => defineActor('a', { state: () => 0, calls: {}, ...limit })).toThrow(`${Object.keys(limit)} of a`);
  });
});
