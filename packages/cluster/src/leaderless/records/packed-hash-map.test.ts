import { parseSeed, SeededStream } from '@quorate/sim/random';
import { expect, test } from 'vitest';
import { PackedHashMap } from './packed-hash-map.ts';

test.each([1n, 2n, 3n])(
  'it behaves like a Map while it grows and shrinks, also with hash collisions: seed %s',
  (seed) => {
    const random = new SeededStream(parseSeed(seed), 'map');
    const keys = Array.from({ length: 80 }, (_, i) => ({
      key: i % 7 === 0 ? `schlüssel ${i} 🔑` : 'k'.repeat(i - 1),
      // These hashes wrap around the end of the table.
      hash: (Math.floor(random.float() * 40) - 20) >>> 0,
    }));
    const [map, model] = [new PackedHashMap(), new Map<string, string>()];
    for (let step = 0; step < 2000; step++) {
      const { key, hash } = random.pick(keys);
      if (random.chance(step % 1000 < 400 ? 0.1 : 0.97)) {
        map.delete(hash, key);
        model.delete(key);
      } else {
        const bytes = new Uint8Array(random.pick([0, 1, 5, 40])).fill(step);
        map.set(hash, key, bytes);
        model.set(key, bytes.join());
      }
      const wrong = keys.filter((each) => map.get(each.hash, each.key)?.join() !== model.get(each.key));
      expect([wrong, map.size]).toEqual([[], model.size]);
      if (step % 100 !== 0) continue;
      const low = keys.filter((each) => model.has(each.key) && each.hash >= 3 && each.hash < 10);
      expect(new Map(map.between(3, 10).map((each) => [each.key, each.bytes.join()]))).toEqual(
        new Map(low.map((each) => [each.key, model.get(each.key)])),
      );
    }
  },
);
