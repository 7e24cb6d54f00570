import { expect, test } from 'vitest';
import { sleep } from '../../runtime/async/time.ts';
import { entries, simulated } from './queue.fixture.ts';

test('the ids that a process generates ascend, and each has random digits of its own', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    const ids = await queue.addMany(entries(300));
    await sleep(env, 1000);
    ids.push(await queue.add(1), await queue.add(2));
    expect(ids.filter((id) => !/^[\da-f]{24}$/.test(id))).toEqual([]);
    expect(ids).toEqual(ids.toSorted());
    expect(new Set(ids.map((id) => id.slice(12))).size).toBe(ids.length);
  }));
