import { expect, test } from 'vitest';
import { MembersRun } from './members-run.ts';

test('forty members discover each other in seconds, spread a failure quickly, and declare no healthy member dead', () => {
  const figures = new MembersRun({ seed: '1', members: 40, deaths: 2, slow: 2 }).run();
  expect(figures.togetherMs).toBeLessThan(5000);
  for (const { firstMs, allMs } of figures.detections) {
    expect(firstMs).toBeLessThan(20_000);
    expect(allMs - firstMs).toBeLessThan(2000);
  }
  expect(figures.falseAlarms.healthy).toBe(0);
  expect(figures.bytesPerSecond).toBeLessThan(1000);
});
