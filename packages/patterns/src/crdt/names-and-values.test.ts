/** Every name or value that a state accepts must be encodable, and must decode to the same value. */
import { describe, expect, test } from 'vitest';
import { hybridTimestamp } from '../time/index.ts';
import {
  booleanCodec,
  boundedCounter,
  bytesCodec,
  type Codec,
  type Crdt,
  decodeCrdt,
  embedded,
  enableWinsFlag,
  encodeCrdt,
  gCounter,
  gSet,
  lwwRegister,
  mvRegister,
  numberCodec,
  orMap,
  orSet,
  pnCounter,
  text,
  textCodec,
  twoPhaseSet,
} from './index.ts';

const HALF = 'x\ud83d';
/** Bypasses the type check, as a JavaScript caller could. */
const untyped = (name: unknown): string => name as string;

const titles = mvRegister(textCodec);
const title = lwwRegister(textCodec);
const books = orMap(titles);
const counts = embedded(gCounter);
const stampOf = (node: string) => ({ at: hybridTimestamp(1), node });

/** Pairs a type with one mutation for each parameter that accepts a name or string. */
function takes<S>(type: Crdt<S>, ...changes: ((name: string) => S | undefined)[]): [string, Crdt<S>, typeof changes] {
  return [type.name, type, changes];
}

const ten = boundedCounter.increment(boundedCounter.empty, '7', 10);
const TYPES = [
  takes(gCounter, (name) => gCounter.increment(gCounter.empty, name)),
  takes(pnCounter, (name) => pnCounter.decrement(pnCounter.empty, name)),
  takes(
    boundedCounter,
    (name) => boundedCounter.increment(boundedCounter.empty, name),
    (name) => boundedCounter.transfer(ten, '7', name, 1) ?? boundedCounter.empty,
  ),
  takes(gSet, (name) => gSet.add(name)),
  takes(
    twoPhaseSet,
    (name) => twoPhaseSet.add(name),
    (name) => twoPhaseSet.remove(name),
  ),
  takes(
    orSet,
    (name) => orSet.add(orSet.empty, name, 'a'),
    (name) => orSet.add(orSet.empty, 'x', name),
  ),
  takes(enableWinsFlag, (name) => enableWinsFlag.enable(enableWinsFlag.empty, name)),
  takes(
    titles,
    (name) => titles.set(titles.empty, name, 'a'),
    (name) => titles.set(titles.empty, 'x', name),
  ),
  takes(
    title,
    (name) => title.set(name, stampOf('a')),
    (name) => title.set('x', stampOf(name)),
  ),
  takes(books, (name) => books.update(books.empty, name, (of) => titles.set(of, 'x', 'a'))),
  takes(counts, (name) => counts.update(counts.empty, name, (count) => gCounter.increment(count, 'a'))),
  takes(text, (name) => text.insert(text.empty, 0, 'x', name)),
] as unknown as [string, Crdt<unknown>, ((name: string) => unknown)[]][];

describe.each(TYPES)('%s', (_name, type, changes) => {
  test('rejects a lone surrogate immediately rather than when the state is encoded', () => {
    for (const change of changes) expect(() => change(HALF)).toThrow(/must be well-formed text/);
  });

  test('treats a number as its string form, before and after a round trip', () => {
    for (const change of changes) {
      if (change === changes[1] && type === boundedCounter) continue;
      const state = change(untyped(7));
      expect(type.equals(state, change('7'))).toBe(true);
      expect(type.equals(decodeCrdt(type, encodeCrdt(type, state)), state)).toBe(true);
      for (const none of [null, Number.NaN, {}])
        expect(() => change(untyped(none))).toThrow(/must be a string or a number/);
    }
  });
});

test('a lookup by number finds the entry stored under its string form', () => {
  const seven = untyped(7);
  expect(gSet.has(gSet.add('7'), seven)).toBe(true);
  expect(twoPhaseSet.has(twoPhaseSet.add('7'), seven)).toBe(true);
  const set = orSet.add(orSet.empty, '7', 'a');
  expect(orSet.has(set, seven)).toBe(true);
  expect(orSet.value(orSet.merge(set, orSet.remove(set, seven)))).toEqual([]);
  const map = books.update(books.empty, '7', (of) => titles.set(of, 'x', 'a'));
  expect(books.get(map, seven)).toBeDefined();
  expect(books.keys(books.merge(map, books.remove(map, seven)))).toEqual([]);
  expect(boundedCounter.rights(ten, seven)).toBe(10);
  expect(boundedCounter.transfer(ten, seven, untyped(8), 3)?.given.get('7')?.get('8')).toBe(3);
});

test('sorts numeric actors as strings, so that the encoding can be decoded', () => {
  let count = gCounter.empty;
  for (const actor of [9, 10, 11, 10]) count = gCounter.merge(count, gCounter.increment(count, untyped(actor)));
  expect(count.toString()).toBe('{10:2, 11:1, 9:1}');
  expect(gCounter.value(decodeCrdt(gCounter, encodeCrdt(gCounter, count)))).toBe(4);
});

test('a register rejects a value of the wrong type when it is set', () => {
  const set = <T>(codec: Codec<T>, value: unknown) => mvRegister(codec).set(mvRegister(codec).empty, value as T, 'a');
  expect(() => set(numberCodec, '5')).toThrow('a value must be a number');
  expect(() => set(booleanCodec, 'no')).toThrow('a value must be true or false');
  expect(() => set(bytesCodec, 'abc')).toThrow('a value must be bytes');
  expect(mvRegister(numberCodec).value(set(numberCodec, 5))).toEqual([5]);
  expect(mvRegister(booleanCodec).value(set(booleanCodec, false))).toEqual([false]);
});

test('a register rejects a value that its custom codec cannot encode', () => {
  const names: Codec<{ readonly name: string }> = {
    write: ({ name }, writer) => writer.text(name),
    read: (reader) => ({ name: reader.text() }),
  };
  const register = mvRegister(names);
  expect(() => register.set(register.empty, { name: HALF }, 'a')).toThrow(
    /a string in a CRDT state must be well-formed text/,
  );
  expect(() => lwwRegister(names).set({ name: HALF }, stampOf('a'))).toThrow(/well-formed/);
  expect(register.value(register.set(register.empty, { name: 'x' }, 'a'))).toEqual([{ name: 'x' }]);
});

test('a register copies bytes, so later changes to the buffer do not affect it', () => {
  const register = mvRegister(bytesCodec);
  const buffer = Buffer.from([1, 2, 3]);
  const state = register.set(register.empty, buffer, 'a');
  const sent = Buffer.from(encodeCrdt(register, state));
  const received = decodeCrdt(register, sent);
  buffer.fill(0);
  sent.fill(0);
  expect(register.value(state)).toEqual([Uint8Array.of(1, 2, 3)]);
  expect(register.value(received)).toEqual([Uint8Array.of(1, 2, 3)]);
});
