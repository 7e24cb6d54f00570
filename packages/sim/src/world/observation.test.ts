import { describe, expect, test } from 'vitest';
import { gossiper, runScenario } from './determinism.fixture.ts';
import { World, type WorldObservation } from './index.ts';

describe('observing a world', () => {
  test('does not change the digest', async () => {
    const seen: WorldObservation[] = [];
    const watched = await runScenario({ seed: '1', onObservation: (each) => void seen.push(each) });
    expect(watched).toBe(await runScenario({ seed: '1' }));
    expect(new Set(seen.map(({ kind }) => kind))).toEqual(new Set(['process', 'link', 'disk']));
  });

  test('reports processes, links and disk operations with their times', async () => {
    const seen: WorldObservation[] = [];
    const world = new World({ seed: 1n, onObservation: (each) => void seen.push(each) });
    for (const name of ['a', 'b']) world.node(name).start(gossiper(name));
    await world.run({ forMs: 100 });
    const cut = world.net.partition(['a'], ['b']);
    await world.run({ forMs: 50 });
    cut[Symbol.dispose]();
    world.node('a').kill();
    expect(seen.filter(({ kind }) => kind !== 'disk')).toEqual([
      { kind: 'process', atMs: 0, node: 'a', state: 'running', why: 'starts, life 1' },
      { kind: 'process', atMs: 0, node: 'b', state: 'running', why: 'starts, life 1' },
      { kind: 'link', atMs: 100, from: 'a', to: 'b', isOpen: false },
      { kind: 'link', atMs: 100, from: 'b', to: 'a', isOpen: false },
      { kind: 'link', atMs: 150, from: 'a', to: 'b', isOpen: true },
      { kind: 'link', atMs: 150, from: 'b', to: 'a', isOpen: true },
      { kind: 'process', atMs: 150, node: 'a', state: 'down', why: 'is killed' },
    ]);
    const sync = seen.find((each) => each.kind === 'disk' && each.operation === 'sync' && each.path === '/data/log');
    expect(sync).toMatchObject({ node: expect.stringMatching(/^[ab]$/), tookMs: expect.any(Number) });
  });
});
