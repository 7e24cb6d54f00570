import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { engineConformance } from '../../conformance/index.ts';
import { sleep } from '../../runtime/async/time.ts';
import { memory } from './index.ts';
import { MemorySubject } from './subject.fixture.ts';

describe('the memory backend', () => {
  test.each(engineConformance.map((each) => [each.name, each] as const))('%s', async (_name, each) => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    await world.settle(
      node.call((env) => each.run(new MemorySubject(env))),
      600_000,
    );
  });

  test('passes the concurrent cases all together, so no two share a name', async () => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const all = node.call((env) => {
      const subject = new MemorySubject(env);
      return Promise.all(engineConformance.filter(({ alone }) => alone !== true).map((each) => each.run(subject)));
    });
    await world.settle(all, 600_000);
  });

  test('is shared by all coordinators that use the same instance, in real time', async () => {
    const shared = memory();
    const order: string[] = [];
    await Promise.all(
      ['a', 'b', 'c'].map((name) =>
        shared.lock('x').run(async ({ token }) => {
          order.push(`${name} in ${token}`);
          await Promise.resolve();
          order.push(`${name} out`);
        }),
      ),
    );
    expect(order).toEqual(['a in 1', 'a out', 'b in 2', 'b out', 'c in 3', 'c out']);
  });

  test('stores a copy of a Buffer', async () => {
    const { records } = memory().backend;
    const given = Buffer.from('one');
    await records.put('a', given, 0n);
    given.write('two');
    expect(new TextDecoder().decode((await records.get('a'))?.value)).toBe('one');
  });
});

test('one write sweeps the expired records of a burst', () =>
  simulated(async (shared, env, { records }) => {
    for (let i = 0; i < 70; i++) await shared.once(`${i}`, () => i, { keepMs: 1000 });
    await sleep(env, 60_000);
    await shared.once('later', () => 0, { keepMs: 1000 });
    expect(await records.list('')).toMatchObject([{ key: 'once/later' }]);
  }));

test('kv() keeps its data across handles, and is refused by a backend without it', async () => {
  const shared = memory();
  await shared.kv().set(['a'], 1);
  shared.kv().close();
  expect((await shared.kv().get(['a'])).value).toBe(1);
  Object.assign(shared.backend, { kv: undefined });
  expect(() => shared.kv()).toThrow(expect.objectContaining({ code: 'unsupported' }));
});
