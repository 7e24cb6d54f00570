import { expect, test } from 'vitest';
import { Holds } from './holds.ts';

test('holds are found by their names, each until it is gone', () => {
  const holds = new Holds();
  const [holder, guest, other] = [{ name: 'a' }, { name: 'a', isGuest: true }, { name: 'b' }];
  holds.add(holder).add(guest).add(other);
  expect(holds.named(['a', 'c'])).toEqual([holder, guest]);
  holds.delete(holder);
  expect(holds.named(['a', 'b'])).toEqual([guest, other]);
  holds.delete(guest);
  expect([holds.named(['a']), [...holds]]).toEqual([[], [other]]);
});
