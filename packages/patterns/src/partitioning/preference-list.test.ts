import { expect, test } from 'vitest';
import { HashRing, hashKey, Rendezvous, spread } from './index.ts';

const nodes = ['a', 'b', 'c', 'd', 'e'].map((id) => ({ id, zone: id < 'd' ? 'x' : 'y' }));
const keys = Array.from({ length: 200 }, (_, i) => `user:${i}`);

test.each([
  ['HashRing', (some: typeof nodes) => HashRing.of(some)],
  ['Rendezvous', (some: typeof nodes) => Rendezvous.of(some)],
])('%s keeps the order of the remaining replicas when a node with a zone is removed', (_, create) => {
  const all = create(nodes);
  for (const removed of nodes) {
    const rest = create(nodes.filter((node) => node !== removed));
    for (const key of keys) {
      const [before, after] = [all.preferenceList(key, 3), rest.preferenceList(key, 3)];
      expect(after.filter((id) => before.includes(id))).toEqual(before.filter((id) => after.includes(id)));
    }
  }
});

test('a preference list has the owner and the nodes that spread() chooses', () => {
  const ring = HashRing.of(nodes);
  const zoneOf = (id: string) => nodes.find((node) => node.id === id)!.zone;
  for (const key of keys) {
    for (const count of [2, 3, 4]) {
      const list = ring.preferenceList(key, count);
      expect(list[0]).toBe(ring.ownerOf(key));
      expect(list.sort()).toEqual(spread([...ring.walk(hashKey(key))], count, zoneOf).sort());
    }
  }
});
