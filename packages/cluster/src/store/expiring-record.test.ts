import { expect, test } from 'vitest';
import { correctionOf, excerptOf, put, valueOf } from './expiring-record.ts';
import { cellsType } from './kinds.ts';

test('a repair deletes nothing that an answer has which came after the read was concluded', () => {
  const before = put(cellsType.empty, 'a', 1, 'ann', 'old', 0);
  const after = cellsType.merge(before, put(before, 'b', 2, 'ann', 'new', 0));
  const [early, late] = [excerptOf(before, ['ann']), excerptOf(after, ['ann'])];
  expect(valueOf(cellsType.merge(after, correctionOf(early, [early, late])), 'ann', 3)).toBe('new');
});
