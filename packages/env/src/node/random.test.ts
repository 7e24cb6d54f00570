import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { expect, test, vi } from 'vitest';
import { NodeRandom } from './random.ts';

test('processes restored from one memory snapshot generate different identifiers', () => {
  const same = vi.spyOn(crypto, 'randomFillSync').mockImplementation((words) => words);
  syncBuiltinESMExports();
  const [a, b] = [new NodeRandom(undefined).stream('x'), new NodeRandom(undefined).stream('x')];
  same.mockRestore();
  syncBuiltinESMExports();
  expect(a.uint32()).toBe(b.uint32());
  expect(a.fill(new Uint8Array(12))).not.toEqual(b.fill(new Uint8Array(12)));
});
