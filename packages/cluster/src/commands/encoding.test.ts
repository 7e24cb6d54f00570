import { expect, test } from 'vitest';
import { bytes } from '../core/machine/machine.fixture.ts';
import { decodeCommand, encodeCommand, onBehalfOf } from './encoding.ts';
import type { Command } from './table.ts';

const put = (key: string, value: string): Command => ({ kind: 'put', key: bytes(key), value: bytes(value) });

test('encoded commands are unaffected by later encodings, including failed ones', () => {
  const first = encodeCommand(put('a', 'x'.repeat(300)));
  const caller = { name: 'ann', generation: 1 };
  expect(() => encodeCommand({ ...put('broken', ''), value: undefined } as unknown as Command)).toThrow();
  const second = onBehalfOf(caller, first);
  const others = Array.from({ length: 500 }, (_, i) => encodeCommand(put(`key ${i}`, 'y'.repeat(i))));
  expect(decodeCommand(first).command).toMatchObject({ key: bytes('a'), value: bytes('x'.repeat(300)) });
  expect(decodeCommand(second)).toMatchObject({ caller, command: { key: bytes('a'), value: bytes('x'.repeat(300)) } });
  for (const [i, other] of others.entries()) {
    expect(decodeCommand(other).command).toMatchObject({ key: bytes(`key ${i}`), value: bytes('y'.repeat(i)) });
  }
});
