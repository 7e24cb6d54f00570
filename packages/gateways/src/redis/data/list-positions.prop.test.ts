import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { positionAt, positionBetween } from './list-positions.ts';

test('there is always a position between two neighbours', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(), fc.constantFrom('a', 'ab', '1', '0', 'z')), { maxLength: 60 }), (puts) => {
      const places = [positionAt(0, 'a'), positionAt(0, 'ab'), positionAt(1, '1')];
      for (const [where, actor] of puts) {
        const at = where % places.length;
        const place = positionBetween(places[at]!, places[at + 1], actor);
        expect(place > places[at]!).toBe(true);
        if (at + 1 < places.length) expect(place < places[at + 1]!).toBe(true);
        places.splice(at + 1, 0, place);
      }
    }),
  );
});

test('positions do not grow when items are repeatedly inserted before the same item', () => {
  const after = positionAt(1, 'a');
  let before = positionAt(0, 'a');
  for (let i = 0; i < 1000; i++) before = positionBetween(before, after, 'a');
  expect(before.length).toBeLessThan(40);
});
