import { sleep } from '@quorate/engines/internal';
import { describe, expect, test } from 'vitest';
import { type ActorSelf, defineActor } from '../index.ts';
import { counter, latch, NOT_APPLIED, next, times } from '../simulation/counter.fixture.ts';
import { Fleet } from '../simulation/fleet.fixture.ts';

describe('order of calls', () => {
  const doc = defineActor('doc', {
    state: () => [] as number[],
    calls: {
      edit: (self, edit: number) => void self.state.push(edit),
      peek: (self, padding: number) => `${self.state.length}`.padEnd(padding),
    },
    reads: { edits: (self) => self.state },
  });

  async function hostsAndClient() {
    const fleet = new Fleet();
    const [a, b] = [await fleet.start('a', { doc }), await fleet.start('b', { doc })];
    return {
      fleet,
      a,
      b,
      client: await fleet.start('c', { doc }, { clientOnly: true }),
      id: await fleet.idOn(a, 'doc'),
    };
  }

  test.each(['hand-over', 'crash'])('a stream of calls keeps its order through a %s', async (event) => {
    const { fleet, a, client, id } = await hostsAndClient();
    const stream = client.begin(async (actors, env) => {
      const calls: Promise<void>[] = [];
      for (let edit = 0; edit < 60; edit++) {
        calls.push(actors.doc(id, { key: edit % 7 === 0 ? `${edit}` : undefined }).edit(edit));
        await sleep(env, 3);
      }
      await Promise.all(calls);
    });
    await fleet.wait(30);
    if (event === 'crash') a.node.kill();
    else void a.begin((actors) => actors.close());
    await fleet.settle(stream);
    expect(await client.run((actors) => actors.doc(id).edits())).toEqual(times(60, (edit) => edit));
  });

  test.each([1, 140_000])('a call without effects does not run again after a later one (%i bytes)', async (padding) => {
    const { fleet, a, client, id } = await hostsAndClient();
    await client.run((actors) => actors.doc(id).edit(0));
    next(a, 'actors.commit', { responseDelayMs: 1e6 });
    const calls = client.begin((actors) => {
      const stub = actors.doc(id);
      return Promise.all([stub.edit(1), stub.peek(1), stub.edit(2), stub.peek(padding)]);
    });
    await fleet.wait(100);
    a.node.kill();
    expect((await fleet.settle(calls)).map((result) => result?.trim())).toEqual([undefined, '2', undefined, '3']);
  });

  test('the owner sends a call back if it has sent back the one before', async () => {
    const { a, client, id } = await hostsAndClient();
    await client.run((actors) => actors.doc(id).edit(0));
    // Only the call with a key has to load a row.
    next(a, 'actors.load', { loses: 'request' });
    await client.run((actors) => Promise.all([actors.doc(id, { key: 'k' }).edit(1), actors.doc(id).edit(2)]));
    expect(await client.run((actors) => actors.doc(id).edits())).toEqual([0, 1, 2]);
  });

  test('concurrent calls without effects write nothing', async () => {
    const { a, client, id } = await hostsAndClient();
    await client.run((actors) => actors.doc(id).edit(0));
    await client.run((actors) => Promise.all(times(50, () => actors.doc(id).peek(5000))));
    expect(a.count('actors.commit')).toBe(1);
  });

  test('a call that has timed out does not hold up the later ones', async () => {
    const { fleet, a, client, id } = await hostsAndClient();
    a.node.kill();
    await fleet.wait(100);
    const results = await client.run((actors) =>
      Promise.allSettled([actors.doc(id, { timeoutMs: 200 }).edit(0), actors.doc(id).edit(1)]),
    );
    expect(results).toMatchObject([{ reason: { code: 'timed-out' } }, { status: 'fulfilled' }]);
    expect(await client.run((actors) => actors.doc(id).edits())).toEqual([1]);
  });
});

describe('the calls that a handler makes', () => {
  type Self = ActorSelf<null, 'ring'>;

  /** Every way of running `work` as a handler. */
  const runnerOf = (work: (self: Self) => Promise<unknown>) =>
    defineActor('runner', {
      state: () => null,
      calls: {
        call: (self) => work(self),
        alarm: (self) => self.alarm('ring', { delayMs: 0 }),
        message(self): void {
          self.send(defineActor('runner', { state: () => null, calls: { call: () => {} } }), 'other').call();
        },
      },
      alarms: { ring: (self) => work(self) },
    });

  /** Starts a handler, and kills its process when it awaits `hang`. */
  async function crashDuring(how: 'call' | 'alarm' | 'message', work: (self: Self, run: number) => Promise<unknown>) {
    let runs = 0;
    const runner = runnerOf(async (self) => {
      const run = ++runs;
      const result = await work(self, run);
      if (run === 1) await latch().opened;
      return result;
    });
    const fleet = new Fleet();
    const a = await fleet.start('a', { runner, counter });
    const client = await fleet.start('c', { runner, counter }, { clientOnly: true });
    const result = client.begin((actors) => actors.runner('r')[how]());
    await fleet.wait(200);
    a.node.kill();
    return { fleet, runner, client, result, runs: () => runs };
  }

  test.each(['call', 'alarm', 'message'] as const)('take effect once when a crash repeats the %s', async (how) => {
    const results: number[][] = [];
    const { fleet, runner, client } = await crashDuring(how, async (self) => {
      const stub = self.call(counter, 'x');
      results.push([await stub.add(1), await stub.add(1), await self.call(counter, 'y').add(5)]);
    });
    await fleet.start('b', { runner, counter });
    await fleet.wait(3000);
    expect(results).toEqual(times(2, () => [1, 2, 5]));
    expect(await client.run((actors) => actors.counter('x').count())).toBe(2);
  });

  test('take effect once although the alarm is repeated only days later', async () => {
    const { fleet, runner, client, runs } = await crashDuring('alarm', async (self, run) => {
      if (run === 2) throw new Error('not yet');
      await self.call(counter, 'x').add(1);
    });
    client.node.kill();
    await fleet.wait(3 * 86_400_000);
    const b = await fleet.start('b', { runner, counter });
    await fleet.wait(3000);
    expect({ runs: runs(), count: await b.run((actors) => actors.counter('x').count()) }).toEqual({
      runs: 3,
      count: 1,
    });
  });

  test('are refused in a run that a move has abandoned, so that its cleanup cannot undo the next run', async () => {
    const [release, errors] = [latch(), [] as unknown[]];
    let runs = 0;
    const runner = runnerOf(async (self) => {
      await self.call(counter, 'x').add(1);
      if (++runs === 1) await release.opened;
      if (self.signal.aborted)
        await self
          .call(counter, 'x')
          .add(-1)
          .catch((error) => errors.push(error));
    });
    const fleet = new Fleet();
    const a = await fleet.start('a', { runner, counter }, { handOverMs: 100 });
    const called = a.begin((actors) => actors.runner('r').call());
    await fleet.start('b', { runner, counter, added: defineActor('added', { state: () => null, calls: {} }) });
    await fleet.settle(called);
    await a.run(release.open);
    await fleet.wait(100);
    const count = await a.run((actors) => actors.counter('x').count());
    expect({ runs, count, errors }).toMatchObject({ runs: 2, count: 1, errors: [{ code: 'lease-lost' }] });
  });

  test('take effect once although a run that has timed out continues', async () => {
    const release = latch();
    let runs = 0;
    const runner = runnerOf(async (self) => {
      if (++runs === 1) await release.opened;
      await self.call(counter, 'x').add(1);
    });
    const fleet = new Fleet();
    const a = await fleet.start('a', { runner, counter }, { timeoutMs: 200 });
    await a.run((actors) => actors.runner('r').alarm());
    await fleet.wait(3000);
    await a.run(release.open);
    await fleet.wait(100);
    expect({ runs, count: await a.run((actors) => actors.counter('x').count()) }).toEqual({ runs: 2, count: 1 });
  });

  test('fail if their arguments have changed', async () => {
    const { fleet, runner, result } = await crashDuring('call', (self, run) => self.call(counter, 'x').add(run));
    await fleet.start('b', { runner, counter });
    await expect(fleet.settle(result)).rejects.toMatchObject({ code: 'mismatch', ...NOT_APPLIED });
  });

  test.each(['alarm', 'message', 'key'] as const)(
    'are repeated in the next attempt only if they have changed nothing (%s)',
    async (how) => {
      let failures = 2;
      const gate = defineActor('gate', {
        state: () => null,
        calls: {
          pass() {
            if (failures-- > 0) throw new Error('closed');
          },
        },
      });
      const runner = runnerOf(async (self) => {
        await self.call(counter, 'x').add(1);
        await self.call(gate, 'g').pass();
        await self.call(counter, 'x').add(10);
      });
      const fleet = new Fleet();
      const a = await fleet.start('a', { runner, counter, gate });
      if (how !== 'key') await a.run((actors) => actors.runner('r')[how]());
      for (let attempt = 0; how === 'key' && attempt < 3; attempt++)
        await a.run((actors) => Promise.allSettled([actors.runner('r', { key: 'k' }).call()]));
      await fleet.wait(8000);
      expect(await a.run((actors) => actors.counter('x').count())).toBe(11);
    },
  );

  test('are separate for separate calls, and their receipts expire with the outer call', async () => {
    const runner = runnerOf((self) => self.call(counter, 'x').add(1));
    const fleet = new Fleet();
    const a = await fleet.start('a', { runner, counter }, { timeoutMs: 1000, ttlMs: 1e6 });
    expect(await a.run((actors) => Promise.all(times(2, () => actors.runner('r').call())))).toEqual([1, 2]);
    expect(await fleet.keys('counter/x#')).toHaveLength(2);
    await fleet.wait(65_000);
    expect(await fleet.keys('counter/x#')).toEqual([]);
  });
});
