import { expect, test } from 'vitest';
import { cellsType } from '../records/kinds.ts';
import { correctionOf, excerptOf, put, putOff, valueOf } from './expiring-record.ts';

test('read repair does not delete newer writes of a replica that responded after the read finished', () => {
  const older = cellsType.merge(cellsType.empty, put(cellsType.empty, 'a', 1, 'ann', 'older', 0));
  const newer = cellsType.merge(older, put(older, 'b', 2, 'ann', 'newer', 0));
  const [read, late] = [excerptOf(older, ['ann']), excerptOf(newer, ['ann'])];
  expect(valueOf(cellsType.merge(newer, correctionOf(read, [read, late])), 'ann', 0)).toBe('newer');
});

test('a touch shortens the lifetime only of a value that it has seen', () => {
  const { merge, empty } = cellsType;
  const old = merge(empty, put(empty, 'a', 1, 'k', 'old', 100));
  const saved = merge(old, put(old, 'a', 2, 'k', 'new', 1000));
  const [blind, knowing] = [old, saved].map((seen) => merge(saved, putOff(seen, 'b', 3, 'k', 200)));
  expect([valueOf(blind!, 'k', 999), valueOf(blind!, 'k', 1000)]).toEqual(['new', undefined]);
  const touched = merge(saved, putOff(saved, 'a', 3, 'k', 1000));
  for (const actor of ['A', 'b'])
    for (const atMs of [2, 4])
      for (const state of [saved, touched])
        expect(valueOf(merge(state, putOff(old, actor, atMs, 'k', 200)), 'k', 999)).toBe('new');
  expect([valueOf(knowing!, 'k', 199), valueOf(knowing!, 'k', 200)]).toEqual(['new', undefined]);
});
