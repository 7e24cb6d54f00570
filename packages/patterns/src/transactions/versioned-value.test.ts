import { describe, expect, test } from 'vitest';
import { Cell, SortedArrayMap, type Version, VersionedStore, versionAt, versionBefore } from './index.ts';

interface Note extends Version<string, Note> {
  readonly text: string;
}

/** Applies each write in its own transaction. An undefined value deletes the key. */
function written(...writes: readonly (readonly [string, string | undefined])[]): VersionedStore<string, Note> {
  const store = new VersionedStore<string, Note>(new SortedArrayMap());
  for (const [key, text] of writes) {
    put(store, key, text);
    store.commit();
  }
  return store;
}

function put(store: VersionedStore<string, Note>, key: string, text: string | undefined): Note {
  const cell = store.cellFor(key);
  const note: Note = {
    cell,
    revision: store.revision + 1,
    deleted: text === undefined,
    previous: cell.newest,
    text: text ?? '',
  };
  store.write(note);
  return note;
}

describe('a versioned value (Reed 1978)', () => {
  test('can be read at any revision, and is absent before its creation and after its deletion', () => {
    const store = written(['a', 'one'], ['b', '-'], ['a', 'two'], ['a', undefined], ['a', 'three']);
    expect([1, 2, 3, 4, 5, 6].map((revision) => store.at('a', revision)?.text)).toEqual([
      undefined,
      'one',
      'one',
      'two',
      undefined,
      'three',
    ]);
    expect(versionAt<string, Note>(new Cell('never'), 6)).toBeUndefined();
  });
  test('a reader of an old revision is unaffected by later writes', () => {
    const store = written(['a', 'old'], ['b', 'old']);
    const { revision } = store;
    put(store, 'a', 'new');
    store.commit();
    const seen: string[] = [];
    store.scan('a', undefined, revision, ({ cell, text }) => seen.push(`${cell.key} ${text}`) > 0);
    expect(seen).toEqual(['a old', 'b old']);
  });
  test('all writes of a transaction share one revision, and become visible together', () => {
    const store = written(['a', '1']);
    put(store, 'a', '2');
    put(store, 'b', '2');
    expect([store.readRevision, store.at('b')?.text, store.at('a', store.revision)?.text]).toEqual([3, '2', '1']);
    expect([store.commit(), store.revision, store.commit()]).toEqual([true, 3, false]);
  });
  test('the previous version is from an earlier revision, not an intermediate one', () => {
    const store = written(['a', 'before']);
    put(store, 'a', 'never seen');
    const last = put(store, 'a', 'after');
    store.commit();
    expect(versionBefore<string, Note>(last)?.text).toBe('before');
    const first = store.at('a', 2)!;
    expect(versionBefore<string, Note>(first)).toBeUndefined();
  });
  test('compacted revisions are unreadable, but the versions current at the compact revision remain', () => {
    const store = written(['a', 'one'], ['a', 'two'], ['b', 'three']);
    expect([store.compact(3), store.compact(3), store.compact(9)]).toEqual(['done', 'compacted', 'future']);
    while (store.prune(1)) {}
    expect([store.at('a', 3)?.text, store.at('b', 3), store.at('b')?.text]).toEqual(['two', undefined, 'three']);
    expect(store.at('a', 3)?.previous).toBeUndefined();
  });
  test('a compacted revision is rejected whether or not it was pruned, as is an invalid one', () => {
    const store = written(['a', 'one'], ['a', 'two'], ['b', 'three']);
    store.compact(3);
    for (const isPruned of [false, true]) {
      if (isPruned) while (store.prune(1));
      expect(() => store.at('a', 2)).toThrow('revision 2 cannot be read: the oldest readable revision is 3');
      expect(() => store.scan('a', undefined, 2, () => true)).toThrow(RangeError);
    }
    expect(() => store.compact(Number.NaN)).toThrow('a revision must be a whole number, not NaN');
    expect(() => store.prune(Number.NaN)).toThrow('budget must be > 0, not NaN');
    expect(store.at('a')?.text).toBe('two');
  });
  test('keys without a common order are rejected', () => {
    const map = new SortedArrayMap<string | number, string>();
    map.set(10, 'ten');
    expect(() => map.set('2', 'two')).toThrow('all keys must be of one type, but this key is a string');
    expect(() => map.set(Number.NaN, 'none')).toThrow('a key must not be NaN');
    expect(map.get(10)).toBe('ten');
  });
  test('a version with the wrong predecessor or revision is rejected', () => {
    const store = written(['a', 'one']);
    const cell = store.cellFor('a');
    expect(() => store.write({ cell, revision: 3, deleted: false, previous: undefined, text: '' })).toThrow(
      /follow the newest/,
    );
    expect(() => store.write({ cell, revision: 9, deleted: false, previous: cell.newest, text: '' })).toThrow(
      /next revision/,
    );
    put(store, 'b', '');
    expect(() => store.compact(2)).toThrow(/middle of a transaction/);
  });
});
