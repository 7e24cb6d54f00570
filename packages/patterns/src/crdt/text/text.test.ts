import { expect, test } from 'vitest';
import { decodeCrdt, encodeCrdt, text } from '../index.ts';

type Text = typeof text.empty;
const typed = (state: Text, actor: string, index: number, what: string): Text =>
  text.merge(state, text.insert(state, index, what, actor));
const erased = (state: Text, index: number, count: number): Text => text.merge(state, text.delete(state, index, count));
const shown = (...states: Text[]): string => {
  const forwards = text.value(states.reduce(text.merge));
  expect(text.value([...states].reverse().reduce(text.merge))).toBe(forwards);
  return forwards;
};
/** Types one character at a time from `index`. If `backwards`, each character goes before the previous one. */
const letters = (state: Text, actor: string, index: number, what: string, backwards = false): Text =>
  [...what].reduce((s, letter, n) => typed(s, actor, backwards ? index : index + n, letter), state);

test('insertions and deletions behave like those on a string', () => {
  let state = typed(text.empty, 'a', 0, 'held');
  state = typed(state, 'a', 3, 'lo worl');
  expect(shown(state)).toBe('hello world');
  state = erased(state, 4, 2);
  expect(shown(state)).toBe('hellworld');
  state = typed(state, 'b', 4, '! ');
  expect(shown(state)).toBe('hell! world');
  expect(text.length(state)).toBe(11);
  expect(shown(erased(state, 0, 11))).toBe('');
  expect(text.merge(state, text.delete(state, 3, 0))).toBe(state);
});

test('Fugue: concurrent forward typing at one position is not interleaved', () => {
  const base = typed(text.empty, 'a', 0, '[]');
  const a = letters(base, 'a', 1, 'milk');
  const b = letters(base, 'b', 1, 'eggs');
  expect(['[milkeggs]', '[eggsmilk]']).toContain(shown(a, b));
});

test('Fugue: concurrent backward typing at one position is not interleaved', () => {
  const base = typed(text.empty, 'a', 0, '[]');
  const a = letters(base, 'a', 1, 'klim', true);
  const b = letters(base, 'b', 1, 'sgge', true);
  expect(['[milkeggs]', '[eggsmilk]']).toContain(shown(a, b));
  expect(['milkeggs', 'eggsmilk']).toContain(
    shown(letters(text.empty, 'a', 0, 'klim', true), letters(text.empty, 'b', 0, 'sgge', true)),
  );
});

test('three concurrent insertions into an empty text are not interleaved', () => {
  const merged = shown(
    letters(text.empty, 'a', 0, 'abc'),
    letters(text.empty, 'b', 0, 'fed', true),
    typed(text.empty, 'c', 0, 'ghi'),
  );
  for (const word of ['abc', 'def', 'ghi']) expect(merged).toContain(word);
});

test('a deletion does not remove text that was inserted concurrently', () => {
  const base = typed(text.empty, 'a', 0, 'hello world');
  const gone = erased(base, 2, 7);
  const within = typed(base, 'b', 5, ',');
  expect(shown(gone, within)).toBe('he,ld');
});

test('text that replaces a deleted tail precedes a concurrent insertion later in that tail', () => {
  const base = typed(text.empty, 'm', 0, 'abcdef');
  for (const [one, other] of [
    ['a', 'z'],
    ['z', 'a'],
  ] as const) {
    const cut = typed(erased(base, 2, 4), one, 2, 'X');
    for (const index of [2, 3, 4]) expect(shown(cut, typed(base, other, index, 'Y'))).toBe('abXY');
    expect(shown(cut, typed(base, other, 1, 'Y'))).toBe('aYbX');
  }
});

test('concurrent deletions of the same range take effect once', () => {
  const base = typed(text.empty, 'a', 0, 'abcdef');
  expect(shown(erased(base, 1, 3), erased(base, 2, 3))).toBe('af');
});

test('a delta stays invisible until its parent block arrives', () => {
  const first = text.insert(text.empty, 0, 'ad', 'a');
  const one = text.merge(text.empty, first);
  const second = text.insert(one, 1, 'bc', 'b');
  const late = text.merge(text.empty, second);
  expect(text.value(late)).toBe('');
  expect(text.value(text.merge(late, first))).toBe('abcd');
});

test('consecutive typing forms one block with one byte per letter', () => {
  const state = letters(text.empty, 'a', 0, 'the quick brown fox jumps over the lazy dog'.repeat(20));
  expect(state.blocks.size).toBe(1);
  expect(encodeCrdt(text, state).length).toBeLessThan(43 * 20 + 20);
  // After the block's end is deleted, typing uses new positions rather than the deleted ones.
  const on = typed(erased(state, 850, 10), 'a', 850, '!');
  expect(text.value(on).endsWith('!')).toBe(true);
});

test('an actor never extends another actor’s block', () => {
  const base = typed(text.empty, 'a', 0, 'ab');
  expect(shown(typed(base, 'b', 2, 'c'), typed(base, 'a', 2, 'd'))).toMatch(/^ab(cd|dc)$/);
});

test('reads the deep tree of a text typed backwards without recursion', () => {
  const state = letters(text.empty, 'a', 0, 'z'.repeat(3000), true);
  expect(text.value(decodeCrdt(text, encodeCrdt(text, state))).length).toBe(3000);
});

test('rejects indexes out of range or inside a surrogate pair, and invalid text', () => {
  const state = typed(text.empty, 'a', 0, 'a😀b');
  expect(() => text.insert(state, 5, 'x', 'a')).toThrow(/index 5 must be within/);
  expect(() => text.insert(state, -1, 'x', 'a')).toThrow(/within/);
  expect(() => text.insert(state, 1.5, 'x', 'a')).toThrow(/within/);
  expect(() => text.insert(state, 2, 'x', 'a')).toThrow(/surrogate/);
  expect(() => text.delete(state, 1, 1)).toThrow(/surrogate/);
  expect(() => text.delete(state, 0, 5)).toThrow(/within/);
  expect(() => text.delete(state, 0, -1)).toThrow(/not negative/);
  expect(() => text.delete(state, 0, 0.5)).toThrow(/safe integer/);
  expect(() => text.delete(state, 2, 1)).toThrow(/surrogate/);
  expect(() => text.insert(state, 0, '', 'a')).toThrow(/non-empty/);
  expect(() => text.insert(state, 0, '\ud800', 'a')).toThrow(/must be a non-empty string/);
  expect(shown(erased(state, 1, 2))).toBe('ab');
  // The first and last surrogate pairs at the start of a text, and the last code point that needs no pair.
  for (const pair of ['\u{10000}', '\u{10ffff}'])
    expect(() => text.insert(typed(text.empty, 'a', 0, pair), 1, 'x', 'a')).toThrow(/surrogate/);
  expect(shown(typed(typed(text.empty, 'a', 0, '\uffff'), 'a', 1, 'x'))).toBe('\uffffx');
  expect(shown(typed(typed(text.empty, 'a', 0, '\uffffy'), 'a', 1, 'x'))).toBe('\uffffxy');
});

test('collect drops blocks that are deleted everywhere, and an old delta does not restore them', () => {
  const first = text.insert(text.empty, 0, 'draft', 'a');
  let state = text.merge(text.empty, first);
  state = typed(state, 'b', 5, ' two');
  const before = erased(state, 0, 9);
  const after = text.collect(before, before);
  expect([before.blocks.size, after.blocks.size, text.value(after)]).toEqual([2, 0, '']);
  expect(text.value(text.merge(after, first))).toBe('');
  expect(text.merge(after, first)).toBe(after);
  expect(text.merge(before, after).blocks.size).toBe(0);
  expect(encodeCrdt(text, after).length).toBeLessThan(encodeCrdt(text, before).length);
  // The collected context is part of the state, and reaches replicas that never had the blocks.
  const elsewhere = text.merge(typed(text.empty, 'z', 0, 'else'), after);
  expect(text.value(text.merge(elsewhere, first))).toBe('else');
  expect([text.equals(after, text.empty), text.equals(after, text.collect(before, before))]).toEqual([false, true]);
  // Block ids are not reused.
  const again = typed(after, 'a', 0, 'new');
  expect(text.value(again)).toBe('new');
  expect(text.value(text.merge(again, before))).toBe('new');
});

test('collect keeps blocks that are not deleted locally or have grown since the stable state', () => {
  const base = typed(text.empty, 'a', 0, 'draft');
  const gone = erased(base, 0, 5);
  expect(text.collect(base, gone)).toBe(base);
  // Typed concurrently with the deletion, so another replica may have inserted after it.
  const grown = erased(text.merge(gone, text.insert(base, 5, '!', 'a')), 0, 1);
  expect([text.value(grown), grown.blocks.size]).toEqual(['', 1]);
  expect(text.collect(grown, gone)).toBe(grown);
  expect(text.collect(grown, grown).blocks.size).toBe(0);
});

test('collect keeps a deleted block whose start has not been seen', () => {
  const first = text.insert(text.empty, 0, 'draft', 'a');
  const whole = typed(text.merge(text.empty, first), 'a', 5, '!');
  const late = text.merge(text.empty, text.delete(whole, 5, 1));
  expect(text.collect(late, late)).toBe(late);
  expect(text.value(text.merge(late, first))).toBe('draft');
});

test('orders siblings by actor, then by counter', () => {
  const base = typed(text.empty, 'm', 0, '.');
  const names = [...'qwertyuiopasdfghjkl'];
  const each = names.map((name) => text.merge(base, text.insert(base, 0, name, name)));
  const all = each.reduce(text.merge);
  expect(shown(...each)).toBe(`${[...names].sort().join('')}.`);
  expect(text.value(decodeCrdt(text, encodeCrdt(text, all)))).toBe(text.value(all));
  // The same actor repeatedly inserts at one position and deletes again, but the deletions have not arrived.
  const insertions: Text[] = [];
  let state = base;
  for (const letter of names.join('').repeat(3)) {
    const delta = text.insert(state, 0, letter, 'a');
    insertions.push(delta);
    state = erased(text.merge(state, delta), 0, 1);
  }
  expect(shown(base, ...insertions)).toBe(`${names.join('').repeat(3)}.`);
});

test('collect keeps blocks whose deletion is not stable, and blocks with children', () => {
  let state = typed(text.empty, 'a', 0, 'ac');
  state = typed(state, 'b', 1, 'b');
  const whole = state;
  state = erased(erased(state, 2, 1), 0, 1);
  expect(text.value(state)).toBe('b');
  expect(text.collect(state, whole)).toBe(state);
  expect(text.collect(state, text.empty)).toBe(state);
  expect(text.collect(state, state)).toBe(state);
  const gone = erased(state, 0, 1);
  // In the stable state b's block is still present. a's block is deleted everywhere, but is its parent.
  expect(text.collect(gone, state)).toBe(gone);
  expect(text.collect(gone, gone).blocks.size).toBe(0);
});

test('a delta’s cached order is used only for its base state', () => {
  const first = text.insert(text.empty, 0, 'ac', 'a');
  expect(text.merge(text.empty, first).spans).toBe(first.hint!.spans);
  const state = typed(text.merge(text.empty, first), 'b', 1, 'x');
  for (const delta of [text.insert(state, 1, 'b', 'a'), text.delete(state, 1, 1)]) {
    expect(text.merge(state, delta).spans).toBe(delta.hint!.spans);
    const other = typed(state, 'c', 0, '!');
    expect(text.value(text.merge(other, delta))).toBe(`!${text.value(text.merge(state, delta))}`);
  }
});

test('an empty replica adopts a state unchanged', () => {
  const written = text.merge(text.empty, text.insert(text.empty, 0, 'milk', 'a'));
  const received = decodeCrdt(text, encodeCrdt(text, written));
  expect(text.merge(text.empty, received)).toBe(received);
  expect(text.value(text.merge(text.empty, received))).toBe('milk');
});

test('deleting zero characters inside a block returns an empty delta', () => {
  const state = typed(text.empty, 'a', 0, 'abc');
  expect(encodeCrdt(text, text.delete(state, 1, 0))).toEqual(encodeCrdt(text, text.empty));
});

test('decodes deltas and states with the empty runs that earlier builds wrote', () => {
  const before = typed(text.empty, 'a', 0, 'abc');
  const inserted = text.insert(before, 1, 'x', 'b');
  const read = (bytes: readonly number[]): Uint8Array => encodeCrdt(text, decodeCrdt(text, Uint8Array.from(bytes)));
  expect(read([3, 12, 4, 0, 1, 97, 1, 0, 0, 2, 0, 1, 1, 98, 1, 0, 2, 0, 1, 2, 1, 1, 120])).toEqual(
    encodeCrdt(text, inserted),
  );
  expect(read([3, 12, 4, 0, 1, 97, 1, 0, 0, 1, 3, 97, 98, 99, 1, 1, 98, 1, 0, 2, 0, 1, 2, 1, 1, 120])).toEqual(
    encodeCrdt(text, text.merge(before, inserted)),
  );
});
