import { expect, test } from 'vitest';
import { CellEdit } from '../api/cell-store.ts';
import { DecodedEntry, type Packed, pack, STATE_AT } from './entry.ts';
import { cellsType, type States } from './kinds.ts';
import { onlyCellIn } from './packed-cell.ts';

function write(state: States['cells'], actor: string, name: string, value: Uint8Array): States['cells'] {
  const edit = new CellEdit(state, actor, 1_800_000_000_000 * 256);
  edit.set(name, value);
  return edit.merged;
}

function packed(state: States['cells']): Packed {
  const entry = new DecodedEntry('store', 'cells', 'key', 0, 0);
  entry.state = state;
  entry.fingerprint = new Uint8Array(STATE_AT - 1);
  return pack(entry, entry.encoded).slice();
}

test('the only cell of a packed key is found after any number of writes and writers', () => {
  let state = cellsType.empty;
  for (let at = 0; at < 400; at++) {
    const value = new Uint8Array(at).fill(at);
    state = write(state, ['a', 'b', 'ü'][at % 3]!, 's', value);
    expect(onlyCellIn(packed(state), 's')?.join()).toBe(value.join());
  }
});

test('keys with other cells or concurrent values are left to the full decoder', () => {
  const one = write(cellsType.empty, 'a', 's', Uint8Array.of(1));
  const concurrent = cellsType.merge(one, write(cellsType.empty, 'b', 's', Uint8Array.of(2)));
  for (const state of [
    concurrent,
    write(one, 'a', 'x', Uint8Array.of(3)),
    write(cellsType.empty, 'a', 't', Uint8Array.of(4)),
  ])
    expect(onlyCellIn(packed(state), 's')).toBeUndefined();
});
