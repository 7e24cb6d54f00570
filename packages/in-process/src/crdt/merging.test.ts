import { describe, expect, test, vi } from 'vitest';
import { counter, type Shared, sharedMap, sharedSet, sharedText } from './index.ts';

/** Sends each replica's pending changes to all the others. */
function exchange(...replicas: readonly Shared[]): void {
  const delta = replicas.map((replica) => replica.changes());
  for (const replica of replicas) for (const changes of delta) replica.merge(changes);
}

test('replicas converge after concurrent offline edits', () => {
  const [ann, ben] = [sharedText(), sharedText()];
  ann.insert(0, 'tea');
  exchange(ann, ben);
  ann.insert(3, ' and milk');
  ben.insert(0, 'green ');
  exchange(ann, ben);
  expect([ann.value, ben.value]).toEqual(['green tea and milk', 'green tea and milk']);
});

test('changes() returns the whole state first, and then each change once', () => {
  const likes = counter();
  likes.add(5);
  const restarted = counter({ saved: likes.save() });
  restarted.add(1);
  const other = counter();
  expect(other.merge(restarted.changes())).toBe(true);
  expect(other.value).toBe(6);
  expect(other.merge(restarted.changes())).toBe(false);
  restarted.add(-2);
  other.merge(restarted.changes());
  expect(other.value).toBe(4);
});

test('two replicas with the same saved state and name lose no updates', () => {
  const likes = counter({ name: 'phone' });
  likes.add(1);
  const saved = likes.save();
  const [one, copy] = [counter({ name: 'phone', saved }), counter({ name: 'phone', saved })];
  one.add(10);
  copy.add(100);
  exchange(one, copy);
  expect([one.value, copy.value]).toEqual([111, 111]);
});

test('a replica restored from an old backup removes nothing, and its new changes apply', () => {
  const tags = sharedSet();
  tags.add('a');
  const backup = tags.save();
  tags.add('b');
  const elsewhere = sharedSet({ saved: tags.save() });
  const restored = sharedSet({ saved: backup });
  restored.add('c');
  exchange(restored, elsewhere);
  expect([restored.value, elsewhere.value]).toEqual([
    ['a', 'b', 'c'],
    ['a', 'b', 'c'],
  ]);
});

describe('sharedSet', () => {
  test('an add wins over a concurrent delete', () => {
    const [ann, ben] = [sharedSet(), sharedSet()];
    ann.add('milk');
    exchange(ann, ben);
    ann.delete('milk');
    ben.add('milk');
    ben.add('tea');
    exchange(ann, ben);
    expect([...ann]).toEqual(['milk', 'tea']);
    expect([ben.has('milk'), ben.size]).toEqual([true, 2]);
    ann.clear();
    exchange(ann, ben);
    expect(ben.value).toEqual([]);
  });
});

describe('sharedMap', () => {
  test('a causally later write wins; concurrent writes are all kept, ordered by wall-clock time', () => {
    vi.useFakeTimers({ now: 2_000_000 });
    try {
      const [ann, ben] = [sharedMap(), sharedMap()];
      ann.set('color', 'green');
      // This write has an earlier wall-clock time, but it has seen the value that it replaces.
      vi.setSystemTime(1_000_000);
      exchange(ann, ben);
      ben.set('color', 'blue');
      exchange(ann, ben);
      expect([ann.get('color'), ben.get('color')]).toEqual(['blue', 'blue']);
      ann.set('color', 'red');
      vi.setSystemTime(1_000_001);
      ben.set('color', { hue: 120 });
      exchange(ann, ben);
      expect(ann.value).toEqual({ color: { hue: 120 } });
      expect(ben.getAll('color')).toEqual([{ hue: 120 }, 'red']);
    } finally {
      vi.useRealTimers();
    }
  });
  test('accepts only JSON values, and copies them', () => {
    const profile = sharedMap();
    const address = { city: 'Ulm' };
    profile.set('address', address);
    address.city = 'Rom';
    expect([...profile]).toEqual([['address', { city: 'Ulm' }]]);
    expect(() => Object.assign(profile.get('address') as object, address)).toThrow('read only');
    profile.delete('address');
    expect([profile.has('address'), profile.size]).toEqual([false, 0]);
    expect(() => profile.set('born', { at: new Date(0) } as never)).toThrow(
      "sharedMap: the value of 'born'.at must be representable as JSON, not a Date",
    );
  });
});

describe('sharedText', () => {
  test('set() edits only the part that differs', () => {
    const [ann, ben] = [sharedText(), sharedText()];
    ann.set('buy 🍎 today');
    exchange(ann, ben);
    ann.set('buy 🍏 today');
    ben.set('buy 🍎 today, or tomorrow');
    exchange(ann, ben);
    expect([ann.value, ben.value]).toEqual(['buy 🍏 today, or tomorrow', 'buy 🍏 today, or tomorrow']);
    ann.delete(0, 4);
    expect(ann.length).toBe(ann.value.length);
  });
  test('set() produces exactly the given text', () => {
    const note = sharedText();
    for (const value of ['aab', 'ab', 'aaab', '', '😀😁', '😁', '😀😀😁', '😀x😁', 'x']) {
      note.set(value);
      expect(note.value).toBe(value);
    }
  });
});

test('merge() rejects the state of another type, and values that are not bytes', () => {
  expect(() => counter().merge(sharedSet().save())).toThrow(
    'counter: the bytes are not the output of save() or changes() of a counter',
  );
  expect(() => counter().merge('text' as never)).toThrow("set binaryType to 'arraybuffer'");
  const likes = counter();
  likes.add(2);
  const { buffer } = likes.save();
  const other = counter();
  other.merge(buffer as ArrayBuffer);
  expect(other.value).toBe(2);
});
