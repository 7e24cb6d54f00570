import { describe, expect, test } from 'vitest';
import { type Bug, explore, type Planned } from './migration-model.fixture.ts';

const t = { unit: '#0', to: 't' };
const s = { unit: '#0', to: 's' };

describe('model check of a migration under message loss, delay and duplication, stale tables and crashes', () => {
  const isSound = (plan: readonly Planned[], writes: number, rollBacks: number): number => {
    const found = explore({ writes, rollBacks, plan, bug: 'none' });
    expect(found).toMatchObject({ violation: undefined, stuck: 0 });
    return found.states;
  };
  test('one move with optional rollback: no two cells serve a key, no write is lost, and the move can always finish', () => {
    expect(isSound([t], 2, 1)).toBeGreaterThan(300);
  });
  test('a move and its reverse, with old messages still in flight', () => {
    expect(isSound([t, s], 1, 1)).toBeGreaterThan(500);
  });
  test('a key is pinned elsewhere, then the rest of its bucket moves', () => {
    expect(
      isSound(
        [
          { unit: '=k', to: 't' },
          { unit: '#0', to: 'u' },
        ],
        1,
        1,
      ),
    ).toBeGreaterThan(1_000);
  });
  test('the bucket moves, then a key is pinned out of it', () => {
    expect(
      isSound(
        [
          { unit: '#0', to: 'u' },
          { unit: '=k', to: 't' },
        ],
        1,
        1,
      ),
    ).toBeGreaterThan(1_000);
  });
  test('a pinned key returns to its bucket, is unpinned, and moves with it', () => {
    expect(isSound([{ unit: '=k', to: 't' }, { unit: '=k', to: 's' }, { unpin: 'k' }, t], 1, 0)).toBeGreaterThan(200);
  });
  for (const bug of [
    'no-fence',
    'forgotten-fence',
    'no-catch-up',
    'late-roll-back',
    'no-move-numbers',
    'early-activation',
  ] satisfies Bug[])
    test(`a deliberate bug is found: ${bug}`, () => {
      const found = explore({ writes: 1, rollBacks: 1, plan: [t, s], bug });
      expect(found.violation).toMatch(/two cells serve|serves . without/);
    });
});
