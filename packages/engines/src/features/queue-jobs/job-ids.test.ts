import { expect, test } from 'vitest';
import { sleep } from '../../runtime/async/time.ts';
import { entries, simulated } from '../queue/queue.fixture.ts';

test('the ids that a process generates form 16 ascending sequences, and each has random digits', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    const ids = await queue.addMany(entries(300));
    await sleep(env, 1000);
    ids.push(await queue.add(1), await queue.add(2));
    expect(ids.filter((id) => !/^[\da-f]{24}$/.test(id))).toEqual([]);
    expect(new Set(ids.slice(0, 16).map((id) => id[8])).size).toBe(16);
    const sequence = ids.filter((_, at) => at % 16 === 0 || at === ids.length - 1);
    expect(sequence).toEqual(sequence.toSorted());
    expect(new Set(ids.map((id) => id.slice(12))).size).toBe(ids.length);
  }));
