import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { changedPart } from '@quorate/patterns/crdt';
import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test('a presence join with too deeply nested data changes nothing', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  const join = (data: string) => apps.within('a', (node) => node.presence('room').join('ann', JSON.parse(data)));
  await join('1');
  await expect(join('['.repeat(1500) + ']'.repeat(1500))).rejects.toThrow('deep');
  await apps.add('b');
  expect(await apps.within('b', (node) => node.presence('room').list())).toEqual([{ id: 'ann', data: 1 }]);
});

test('the part inserted by a text update does not keep the whole new text in memory', () => {
  setFlagsFromString('--expose-gc');
  const heap = (): number => {
    runInNewContext('gc')();
    return process.memoryUsage().heapUsed;
  };
  const [text, before] = ['x'.repeat(100_000), heap()];
  const parts = Array.from({ length: 300 }, (_, i) => changedPart(text, `${text}and one more sentence, ${i}`));
  expect((heap() - before) / parts.length).toBeLessThan(text.length / 4);
});
