import { expect, test } from 'vitest';
import { correctionOf, excerptOf, put, valueOf } from './expiring-record.ts';
import { cellsType } from './kinds.ts';

test('an answer that comes after a read has ended does not lose what it has more by being mended', () => {
  const older = cellsType.merge(cellsType.empty, put(cellsType.empty, 'a', 1, 'ann', 'older', 0));
  const newer = cellsType.merge(older, put(older, 'b', 2, 'ann', 'newer', 0));
  const [read, late] = [excerptOf(older, ['ann']), excerptOf(newer, ['ann'])];
  expect(valueOf(cellsType.merge(newer, correctionOf(read, [read, late])), 'ann', 0)).toBe('newer');
});
