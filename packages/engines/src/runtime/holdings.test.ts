import { expect, test } from 'vitest';
import { Holdings } from './holdings.ts';

test('holdings are found by name until they are removed', () => {
  const holds = new Holdings();
  const holding = (name: string) => ({ name, interrupt() {}, release: async () => {} });
  const [holder, guest, other] = [holding('a'), holding('a'), holding('b')];
  holds.add(holder).add(guest).add(other);
  expect(holds.named(['a', 'c'])).toEqual([holder, guest]);
  holds.delete(holder);
  expect(holds.named(['a', 'b'])).toEqual([guest, other]);
  holds.delete(guest);
  expect([holds.named(['a']), [...holds]]).toEqual([[], [other]]);
});
