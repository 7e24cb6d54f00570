import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';

test("one caller's change to a cached value does not reach the next", () =>
  simulated(async (shared) => {
    const load = () => ({ roles: ['user'], rows: [{ at: new Date(0) }], tags: new Set(['a']), bytes: Buffer.of(1) });
    const cache = shared.cache('users', load, { freshMs: 60_000 });
    const first = await cache.get('ann');
    expect(() => first.roles.push('admin')).toThrow(TypeError);
    first.rows[0]!.at.setTime(5);
    first.tags.add('b');
    first.bytes[0] = 2;
    const second = await cache.get('ann');
    expect(second).toEqual(load());
    expect(second.roles).toBe(first.roles);
  }));
