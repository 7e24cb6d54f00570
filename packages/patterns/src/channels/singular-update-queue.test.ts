import { describe, expect, test } from 'vitest';
import { InvariantError } from '../base/index.ts';
import { QueueFullError, SingularUpdateQueue } from './singular-update-queue.ts';

async function settle(): Promise<void> {
  for (let i = 0; i < 30; i++) await Promise.resolve();
}

/** A queue whose batches are completed manually. */
class Log {
  readonly batches: (readonly number[])[] = [];
  #release: (() => void) | undefined;
  readonly apply = async (updates: readonly number[]): Promise<number[]> => {
    this.batches.push(updates);
    await new Promise<void>((resolve) => {
      this.#release = resolve;
    });
    return updates.map((update) => update * 10);
  };
  async release(): Promise<void> {
    await settle();
    this.#release?.();
    await settle();
  }
}

describe('a singular update queue', () => {
  test('idle() resolves for all waiters each time the queue drains', async () => {
    const log = new Log();
    const queue = new SingularUpdateQueue(log.apply);
    const heard: string[] = [];
    const hears = (name: string): void => void queue.idle().then(() => heard.push(name));
    await queue.idle();
    for (const round of ['first', 'second']) {
      const run = queue.submit(1);
      hears(`${round} a`);
      hears(`${round} b`);
      await settle();
      const next = queue.submit(2);
      await log.release();
      expect(await run).toBe(10);
      expect(heard.filter((name) => name.startsWith(round))).toEqual([]);
      await log.release();
      expect(await next).toBe(20);
      expect(heard.filter((name) => name.startsWith(round))).toEqual([`${round} a`, `${round} b`]);
    }
    await queue.idle();
  });

  test('defaults to 1,000 updates per batch and 10,000 queued', async () => {
    const log = new Log();
    const queue = new SingularUpdateQueue(log.apply);
    const runs = Array.from({ length: 10_000 }, (_, n) => queue.submit(n));
    await expect(queue.submit(0)).rejects.toThrow(QueueFullError);
    await settle();
    expect(log.batches.map((batch) => batch.length)).toEqual([1000]);
    runs.push(...Array.from({ length: 1000 }, (_, n) => queue.submit(n)));
    let room = false;
    void queue.room().then(() => {
      room = true;
    });
    // `room` resolves at half of that, five batches later.
    for (let batches = 2; batches <= 6; batches++) {
      expect([room, queue.queued]).toEqual([false, 10_000 - 1000 * (batches - 2)]);
      await log.release();
    }
    expect([room, queue.queued]).toEqual([true, 5000]);
    queue.close();
    await log.release();
    const ended = await Promise.allSettled(runs);
    expect(ended.filter(({ status }) => status === 'fulfilled')).toHaveLength(6000);
    const refused = ended.find((end) => end.status === 'rejected');
    expect(refused?.reason).toMatchObject({ code: 'closed', retryable: false, outcome: 'not-applied' });
    await queue.room();
    await queue.idle();
  });

  test.each([-1, 4, 5])('rejects roomAt %i with queuedMax 4', (roomAt) => {
    expect(() => new SingularUpdateQueue(() => [], { queuedMax: 4, roomAt })).toThrow(InvariantError);
  });

  test('applies what was submitted together as one batch, and what came meanwhile as the next', async () => {
    const log = new Log();
    const queue = new SingularUpdateQueue(log.apply);
    const first = [1, 2].map((n) => queue.submit(n));
    await settle();
    const second = [3, 4, 5].map((n) => queue.submit(n));
    expect(log.batches).toEqual([[1, 2]]);
    await log.release();
    expect(await Promise.all(first)).toEqual([10, 20]);
    expect(log.batches).toEqual([
      [1, 2],
      [3, 4, 5],
    ]);
    await log.release();
    expect(await Promise.all(second)).toEqual([30, 40, 50]);
    await queue.idle();
  });

  test('applies one batch at a time, in order', async () => {
    let running = 0;
    let state = '';
    const queue = new SingularUpdateQueue<string, string>(
      async (updates) => {
        running += 1;
        expect(running).toBe(1);
        const seen = state;
        await settle();
        state = seen + updates.join('');
        running -= 1;
        return updates;
      },
      { batchMax: 2 },
    );
    const runs: Promise<string>[] = [];
    for (const update of 'abcdefg') {
      runs.push(queue.submit(update));
      await Promise.resolve();
    }
    await Promise.all(runs);
    expect(state).toBe('abcdefg');
  });

  test('rejects beyond queuedMax, and wakes producers when there is space', async () => {
    const log = new Log();
    const queue = new SingularUpdateQueue(log.apply, { queuedMax: 4, roomAt: 1, batchMax: 2 });
    const runs = [queue.submit(0)];
    await settle();
    for (let n = 1; n <= 4; n++) runs.push(queue.submit(n));
    await expect(queue.submit(9)).rejects.toThrow(QueueFullError);
    await expect(queue.submit(9)).rejects.toMatchObject({ retryable: true, outcome: 'not-applied' });
    let room = false;
    void queue.room().then(() => {
      room = true;
    });
    await log.release();
    expect([queue.queued, room]).toEqual([2, false]);
    await log.release();
    expect([queue.queued, room]).toEqual([0, true]);
    await queue.room();
    await log.release();
    expect(await Promise.all(runs)).toEqual([0, 10, 20, 30, 40]);
  });

  test('a batch that fails is rejected as a whole, and the next is tried', async () => {
    const queue = new SingularUpdateQueue<number, number>(
      (updates) => {
        if (updates.includes(13)) throw new Error('no');
        return updates;
      },
      { batchMax: 2 },
    );
    const runs = [12, 13, 14].map((n) => queue.submit(n));
    const ends = await Promise.allSettled(runs);
    expect(ends.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'fulfilled']);
  });

  test('rejects the whole batch if the number of results is wrong', async () => {
    const queue = new SingularUpdateQueue<number, number>(() => []);
    await expect(queue.submit(1)).rejects.toThrow(
      'a batch of 1 updates must return one result per update, but returned 0',
    );
  });

  test('close rejects queued updates, lets the current batch finish, and wakes producers', async () => {
    const log = new Log();
    const queue = new SingularUpdateQueue(log.apply, { queuedMax: 1 });
    const running = queue.submit(1);
    await settle();
    const waiting = queue.submit(2);
    const room = queue.room();
    queue.close();
    await expect(waiting).rejects.toMatchObject({ code: 'closed', outcome: 'not-applied' });
    await room;
    await log.release();
    expect(await running).toBe(10);
    await expect(queue.submit(3)).rejects.toMatchObject({ code: 'closed' });
    expect(log.batches).toEqual([[1]]);
  });
});

test('rejects an invalid queuedMax', () => {
  for (const queuedMax of [0, Number.NaN])
    expect(() => new SingularUpdateQueue(() => [], { queuedMax })).toThrow(`queuedMax must be >= 1, not ${queuedMax}`);
});
