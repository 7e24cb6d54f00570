/** Failures that users of other workflow engines have reported, restated for Quorate. */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import type { WorkflowHistory } from '../api/replay.ts';
import type { WorkflowScope } from '../definition/scope.ts';
import { defineRecorded } from '../storage/format/recorded.fixture.ts';
import { DAY, permanent, simulated, untilAborted } from '../workflow.fixture.ts';

describe('recovery', () => {
  test('an outage and a rolling restart strand no run, and repeat no step', () =>
    simulated(async ({ open, pass }) => {
      const keys: string[] = [];
      const launch = () => {
        const instance = open();
        const orders = instance.shared.workflow('orders', async (wf) => {
          for (const name of 'abcd') await wf.step(name, ({ key }) => pass(1000).then(() => void keys.push(key)));
        });
        orders.work();
        return { ...instance, orders };
      };
      let current = launch();
      for (const id of '123') await current.orders.start(id);
      await pass(500);
      current.link.set('cut');
      await pass(3000);
      current.link.set('pass');
      for (const _ of 'ab') {
        await pass(700);
        await current.shared.close({ jobsMs: 5000 });
        current = launch();
      }
      await Promise.all([...'123'].map((id) => current.orders.result(id)));
      expect({ runs: keys.length, steps: new Set(keys).size }).toEqual({ runs: 12, steps: 12 });
    }));

  test('a new version recovers the runs of an old one, and an old worker leaves new runs alone', () =>
    simulated(async ({ shared, open, pass, warnings }) => {
      const code = (name: string) => async (wf: WorkflowScope) => [
        await wf.step(name, () => name),
        await wf.receive('go'),
      ];
      const old = shared.workflow('orders', code('first'));
      const next = open().shared.workflow('orders', code('second'), { version: 2, before: { 1: code('first') } });
      const worker = old.work();
      await Promise.all([old.start('old'), next.start('new')]);
      await pass(5000);
      expect([(await next.get('new'))?.state, warnings]).toEqual(['queued', []]);
      await worker.stop();
      next.work();
      for (const id of ['old', 'new']) await next.signal(id, 'go', 1);
      expect([await next.result('old'), await next.result('new')]).toEqual([
        ['first', 1],
        ['second', 1],
      ]);
    }));

  test('a lost response to a write of the journal does not repeat or duplicate the step', () =>
    simulated(async ({ open }) => {
      const { shared, link } = open();
      let runs = 0;
      const work = (): number => {
        link.set('swallow');
        return ++runs;
      };
      const orders = shared.workflow('orders', (wf) => wf.step('a', work));
      orders.work();
      await orders.start('1');
      expect([await orders.result('1'), (await orders.history('1')).journal.length]).toEqual([1, 1]);
    }));

  const samples = new URL('../storage/format/testdata/', import.meta.url);
  test.each(readdirSync(samples).filter((file) => file.startsWith('format-')))(
    'the journals of %s still replay',
    (file) =>
      simulated(async ({ shared }) => {
        const histories: WorkflowHistory[] = JSON.parse(readFileSync(new URL(file, samples), 'utf8'));
        const ends = new Map<string, unknown>();
        const { orders } = defineRecorded(shared, (id, end) => ends.set(id, end));
        expect(await orders.replay(histories)).toEqual({ checked: 4, mismatches: [] });
        expect(Object.fromEntries(ends)).toEqual({
          paid: ['shelf 3', { amount: 20 }, ['sent lamp', 'sent lamp'], 'sleep'],
          unpaid: 'Error: not paid',
          lost: 'RangeError: no such item',
          cancelled: 'AbortError: run cancelled of workflow orders was cancelled',
        });
      }),
  );

  test('a mismatch names the recorded call and the new one, and the run continues after a fix', () =>
    simulated(async ({ shared, pass }) => {
      const steps: string[] = [];
      const deploy = (name: string) =>
        shared.workflow('orders', async (wf) => {
          await wf.step(name, () => steps.push(name));
          await wf.sleep('pause', 5000);
        });
      const [good, bad] = [deploy('reserve'), deploy('hold')];
      const first = good.work();
      await good.start('1');
      await pass(1000);
      await first.stop();
      const second = bad.work();
      await expect(good.result('1')).rejects.toMatchObject({
        reason: 'run-stuck',
        message: expect.stringContaining('entry 1 is step "reserve", but the function is at step "hold"'),
      });
      await second.stop();
      good.work();
      await good.redrive('1');
      await good.result('1');
      expect(steps).toEqual(['reserve']);
    }));
});

describe('signals and timeouts', () => {
  test.each([-5, -1, 0, 1, 5])('a signal %i ms from its timeout is received exactly once', (offsetMs) =>
    simulated(async ({ shared, open, pass }) => {
      const racing = shared.workflow('racing', async (wf) => {
        const first = await wf.receive('event', { timeoutMs: 5000 });
        await wf.sleep('replay', DAY);
        return [first ?? 'timeout', (await wf.receive('event', { timeoutMs: 1 })) ?? 'timeout'];
      });
      racing.work();
      await racing.start('1');
      await pass(5000 + offsetMs);
      await open().shared.admin.workflow('racing').signal('1', 'event', 'value');
      await pass(DAY);
      const result = await racing.result('1');
      expect(result.toSorted()).toEqual(['timeout', 'value']);
      if (offsetMs !== 0) expect(result[0]).toBe(offsetMs < 0 ? 'value' : 'timeout');
    }),
  );

  test('a signal that arrives before its receive is kept', () =>
    simulated(async ({ shared, pass }) => {
      const late = shared.workflow('late', async (wf) => {
        await wf.step('slow', () => pass(500));
        await wf.sleep('pause', 5000);
        return wf.receive('event', { timeoutMs: 0 });
      });
      late.work();
      await late.start('1');
      await pass(100);
      await late.signal('1', 'event', 'early');
      expect(await late.result('1')).toBe('early');
    }));

  test('a timeout is recorded, so a replay neither waits again nor sees a later signal', () =>
    simulated(async ({ shared, pass }) => {
      const seen: unknown[] = [];
      const waits = shared.workflow('waits', async (wf) => {
        seen.push(await wf.receive('event', { timeoutMs: DAY }));
        await wf.receive('end');
      });
      waits.work();
      await waits.start('1');
      await pass(DAY + 1000);
      await waits.signal('1', 'event', 'late');
      await pass(1000);
      await waits.signal('1', 'end');
      await waits.result('1', { waitMaxMs: 2000 });
      await waits.replay(['1']);
      expect(seen).toEqual([undefined, undefined]);
    }));

  test('a signal that is posted while the run is being suspended wakes it', () =>
    simulated(async ({ shared, open, backend }) => {
      const exchange = backend.queues.exchange.bind(backend.queues);
      const sender = open().shared.admin.workflow('waits');
      backend.queues.exchange = async (queue, settlements, claim) => {
        if (settlements[0]?.kind === 'release') await sender.signal('1', 'go', 'just in time');
        return exchange(queue, settlements, claim);
      };
      const waits = shared.workflow('waits', (wf) => wf.receive('go'));
      waits.work();
      await waits.start('1');
      expect(await waits.result('1', { waitMaxMs: 2000 })).toBe('just in time');
    }));
});

describe('concurrency in the function', () => {
  test('nested Promise.all has the same order of calls in every replay', () =>
    simulated(async ({ shared, pass }) => {
      const orders: string[][] = [];
      const nested = shared.workflow('nested', async (wf) => {
        const order: string[] = [];
        const leaf = async (ms: number): Promise<void> => {
          await wf.step('work', () => pass(ms));
          // Chains of different lengths.
          for (let hop = 0; hop < ms; hop++) await undefined;
          order.push(await wf.step('work', () => `${ms}`));
        };
        await Promise.all(
          [
            [30, 10],
            [20, 10],
            [10, 40],
          ].map((branch) => Promise.all(branch.map(leaf))),
        );
        orders.push(order);
        await wf.sleep('replay', 5000);
      });
      nested.work();
      await nested.start('1');
      await nested.result('1');
      await nested.replay(['1']);
      expect(orders).toEqual(Array(2).fill(['10', '10', '10', '20', '30', '40']));
    }));

  test('a race has the same winner in a replay, where both outcomes are known', () =>
    simulated(async ({ shared, pass }) => {
      const winners: string[] = [];
      const race = shared.workflow('race', async (wf) => {
        const [slow, fast] = [
          wf.step('slow', () => pass(200).then(() => 'slow')),
          wf.step('fast', () => pass(100).then(() => 'fast')),
        ];
        const wrapped = async (): Promise<string> => (await fast.then((value) => value)).trim();
        winners.push(await Promise.race([slow, wrapped()]));
        await wf.sleep('replay', 5000);
      });
      race.work();
      await race.start('1');
      await race.result('1');
      await race.replay(['1']);
      expect(winners).toEqual(['fast', 'fast']);
    }));

  test('the waits that lose a race do not keep the run open', () =>
    simulated(async ({ shared }) => {
      const race = shared.workflow('race', (wf) =>
        Promise.race([wf.sleep('long', DAY), wf.receive('never'), wf.step('a', () => 'won')]),
      );
      race.work();
      await race.start('1');
      expect(await race.result('1', { waitMaxMs: 1000 })).toBe('won');
    }));

  test('parallel steps beside a pending sleep keep going', () =>
    simulated(async ({ shared, pass }) => {
      const mixed = shared.workflow('mixed', async (wf) => {
        void wf.sleep('long', DAY);
        const retried = ({ attempt }: { attempt: number }): unknown =>
          attempt > 1 || Promise.reject(new Error('again'));
        await Promise.all([wf.step('a', () => pass(100)), wf.step('b', retried), wf.step('c', () => pass(300))]);
        return wf.step('d', () => 'done');
      });
      mixed.work();
      await mixed.start('1');
      expect(await mixed.result('1', { waitMaxMs: 5000 })).toBe('done');
    }));

  test('catch and finally do not see a suspension', () =>
    simulated(async ({ shared }) => {
      const log: string[] = [];
      const guarded = shared.workflow('guarded', async (wf) => {
        try {
          await wf.sleep('pause', 5000);
        } catch {
          log.push('catch');
        } finally {
          log.push('finally');
        }
      });
      guarded.work();
      await guarded.start('1');
      await guarded.result('1');
      expect(log).toEqual(['finally']);
    }));

  test.each([0, 10])('a sleep %i ms into a step is refused clearly', (ms) =>
    simulated(async ({ shared, pass }) => {
      const nested = shared.workflow('nested', (wf) =>
        wf.step('outer', async () => {
          if (ms > 0) await pass(ms);
          await wf.sleep('inner', 1);
        }),
      );
      nested.work();
      await nested.start('1');
      await expect(nested.result('1')).rejects.toThrow('sleep "inner" was called inside a step');
      expect((await nested.history('1')).journal).toEqual([]);
    }),
  );
});

describe('errors and cancellation', () => {
  test('a cancellation reaches grandchildren, and each level compensates after the one below', () =>
    simulated(async ({ shared, pass }) => {
      const undone: string[] = [];
      const undo = (name: string) => ({ compensate: () => void undone.push(name) });
      const leaf = shared.workflow('leaf', (wf) => wf.step('busy', untilAborted, undo('leaf')));
      const level = (name: string, child: typeof leaf) =>
        shared.workflow(name, async (wf) => {
          await wf.step('first', () => {}, undo(name));
          return wf.child('child', child, undefined);
        });
      const middle = level('middle', leaf);
      const root = level('root', middle);
      for (const each of [leaf, middle, root]) each.work();
      await root.start('1');
      await pass(3000);
      expect((await leaf.get('middle/root/1/child/child'))?.steps).toMatchObject([{ name: 'busy', state: 'running' }]);
      await root.cancel('1');
      await expect(root.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
      expect(undone).toEqual(['leaf', 'middle', 'root']);
    }));

  test('a permanent error keeps its name, message, code and cause through a child and a replay', () =>
    simulated(async ({ shared }) => {
      const error = Object.assign(permanent('card declined'), {
        name: 'CardError',
        code: 402,
        cause: new Error('limit'),
      });
      const child = shared.workflow('child', (wf) => wf.step('charge', () => Promise.reject(error)));
      const parent = shared.workflow('parent', (wf) => wf.child('pay', child, undefined));
      for (const each of [child, parent]) each.work();
      await parent.start('1');
      const cause = {
        name: 'CardError',
        message: 'card declined',
        code: 402,
        stack: error.stack!.slice(0, 100),
        cause: { message: 'limit' },
      };
      await expect(parent.result('1')).rejects.toMatchObject({
        cause: { ...cause, stack: expect.stringContaining(cause.stack) },
      });
    }));
});

describe('long histories', () => {
  const counting = async (wf: WorkflowScope, count: number): Promise<void> => {
    for (let step = 0; step < count; step++) await wf.step('count', () => 'x'.repeat(100));
  };

  test.each([{ entriesMax: 20 }, { sizeMaxBytes: 4000 }])(
    'a run beyond %j warns, is stuck, and continues with a higher limit',
    (limit) =>
      simulated(async ({ shared, warnings }) => {
        const limited = shared.workflow('long', counting, limit);
        const worker = limited.work();
        await limited.start('1', 40);
        await expect(limited.result('1')).rejects.toThrow(`exceed the ${Object.keys(limit)[0]}`);
        expect(warnings).toEqual([expect.stringContaining('half of'), expect.stringContaining('is stuck')]);
        await worker.stop();
        shared.workflow('long', counting).work();
        await limited.redrive('1');
        await limited.result('1');
        expect((await limited.get('1'))?.steps).toHaveLength(40);
      }),
  );

  test('an oversized run can be terminated', () =>
    simulated(async ({ shared }) => {
      const limited = shared.workflow('long', counting, { entriesMax: 20 });
      limited.work();
      await limited.start('1', 40);
      await limited.result('1').catch(() => {});
      expect([await limited.terminate('1'), (await limited.get('1'))?.state]).toEqual([true, 'terminated']);
    }));

  test('a step writes one small record however long the history is, and a cached run wakes without a read', () =>
    simulated(async ({ shared, backend }) => {
      const [append, load] = [vi.spyOn(backend.queues, 'append'), vi.spyOn(backend.queues, 'load')];
      const long = shared.workflow('long', async (wf) => {
        await counting(wf, 300);
        await wf.sleep('replay', 5000);
      });
      long.work();
      await long.start('1');
      await long.result('1');
      const sizes = append.mock.calls.flatMap(([, writes]) => writes.map(({ record }) => record.length));
      const journalReads = load.mock.calls.flatMap(([, reads]) => reads).filter(({ list }) => list === 'journal');
      expect({ writes: sizes.length, isSmall: Math.max(...sizes) < 250, reads: journalReads.length }).toEqual({
        writes: 301,
        isSmall: true,
        reads: 0,
      });
    }));

  test('a parent of 256 children that finish one by one is not replayed', () =>
    simulated(async ({ shared, open, pass }) => {
      let replays = 0;
      const child = open().shared.workflow('child', (wf, n: number) => wf.step('work', () => pass(10).then(() => n)));
      const parent = shared.workflow('parent', (wf) => {
        replays++;
        return Promise.all(Array.from({ length: 256 }, (_, n) => wf.child('child', child, n)));
      });
      child.work({ concurrentMax: 1 });
      parent.work();
      await parent.start('1');
      expect(await parent.result('1')).toEqual([...Array(256).keys()]);
      expect(replays).toBe(1);
    }));
});
