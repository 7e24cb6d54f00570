import { expect, onTestFinished, test, vi } from 'vitest';
import { EngineError } from '../../engine-error.ts';
import { simulated } from '../../simulated.fixture.ts';
import { pause } from '../../world.ts';
import { Ears } from './ears.ts';
import { FollowedRooms } from './followed-rooms.ts';

test('a room that cannot be read for ten seconds is one warning, and another only after it was read', () =>
  simulated(async (_shared, env) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    let isRefused = false;
    const rooms = new FollowedRooms(env, new Ears(undefined), 'rooms', async () => {
      if (isRefused) throw new EngineError('refused', 'NOPERM');
      return new Map();
    });
    const following = rooms.follow('lobby', () => {});
    const warnings: number[] = [];
    for (const refusedMs of [8000, 8000, 60_000, 12_000]) {
      isRefused = true;
      await pause(env, refusedMs);
      isRefused = false;
      await pause(env, 2000);
      warnings.push(warn.mock.calls.length);
    }
    following[Symbol.dispose]();
    expect(warnings).toEqual([0, 0, 1, 2]);
    expect(warn.mock.calls[0]![0]).toMatch(/"lobby" has not been read .*: NOPERM$/);
  }));
