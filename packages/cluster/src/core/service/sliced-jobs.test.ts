import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { SlicedJobs } from './sliced-jobs.ts';

function* counting(name: string, to: number, seen: string[]): Generator<undefined, string> {
  for (let i = 1; i <= to; i++) {
    seen.push(`${name}${i}`);
    yield undefined;
  }
  return name;
}

test('interleaves long jobs and drops abandoned ones', async () => {
  const world = new World({ seed: 1n });
  const seen: string[] = [];
  let awaited = true;
  world.node('n').start((env) => {
    const slices = new SlicedJobs(env);
    const done = (result: string): void => void seen.push(`${result} done`);
    slices.run(counting('a', 3, seen), () => true, done);
    slices.run(counting('b', 1, seen), () => true, done);
    slices.run(
      counting('c', 9, seen),
      () => awaited,
      () => seen.push('never'),
    );
    seen.push('asked');
  });
  await world.run({ until: () => seen.includes('c2'), forMs: 1000 });
  awaited = false;
  await world.run({ forMs: 1000 });
  expect(seen).toEqual(['asked', 'a1', 'b1', 'c1', 'a2', 'b done', 'c2', 'a3', 'a done']);
});
