import { Instant } from '@quorate/patterns/base';
import { expect, onTestFinished, test, vi } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { type EngineEnv, sleep } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { Warnings } from '../../../runtime/warnings.ts';
import { Feeds } from './feeds.ts';
import { FollowedRooms } from './followed-rooms.ts';

const toProcess = new Warnings();

test('a room that cannot be read for ten seconds raises one warning, and another only after a successful read', () =>
  simulated(async (_shared, env) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    let isRefused = false;
    const rooms = new FollowedRooms({ env, warnings: toProcess }, new Feeds(undefined), 'rooms', async () => {
      if (isRefused) throw new EngineError('refused', 'NOPERM');
      return new Map();
    });
    const following = rooms.follow('lobby', () => {});
    const warnings: number[] = [];
    for (const refusedMs of [8000, 8000, 60_000, 12_000]) {
      isRefused = true;
      await sleep(env, refusedMs);
      isRefused = false;
      await sleep(env, 2000);
      warnings.push(warn.mock.calls.length);
    }
    following[Symbol.dispose]();
    expect(warnings).toEqual([0, 0, 1, 2]);
    expect(warn.mock.calls[0]![0]).toMatch(/"lobby" could not be read .*: NOPERM$/);
  }));

test.each(['silent', 'refusing'])('after a %s server, only members that do not rejoin have left', (how) =>
  simulated(async (_shared, env) => {
    const roomOf = (ids: string) => new Map([...ids].map((id) => [id, null]));
    const read = vi.fn(async () => roomOf('ab'));
    const seen = new Set<string>();
    using _following = new FollowedRooms({ env, warnings: toProcess }, new Feeds(undefined), 'rooms', read).follow(
      'lobby',
      (view) => {
        if (!(view instanceof EngineError)) seen.add([...view.keys()].join(''));
      },
    );
    if (how === 'silent') read.mockImplementationOnce(() => sleep(env, 11_000).then(() => roomOf('')));
    else read.mockRejectedValueOnce(new EngineError('unavailable', 'MISCONF'));
    read.mockResolvedValueOnce(roomOf('')).mockResolvedValue(roomOf('a'));
    await sleep(env, 25_000);
    expect([...seen]).toEqual(['ab', 'a']);
  }),
);

test('a read without a response raises a warning after ten seconds', () =>
  simulated(async (_shared, env) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const rooms = new FollowedRooms(
      { env, warnings: toProcess },
      new Feeds(undefined),
      'rooms',
      () => new Promise(() => {}),
    );
    using _following = rooms.follow('lobby', () => {});
    await sleep(env, 9000);
    expect(warn).not.toHaveBeenCalled();
    await sleep(env, 2000);
    expect(warn).toHaveBeenCalledOnce();
  }));

test('a process that was paused reads its response before it warns', () =>
  simulated(async (_shared, env) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const wakesAt = Instant.add(env.clock.monotonic(), 60_000);
    const timers: EngineEnv['timers'] = {
      at: (when, fire) => env.timers.at(Instant.add(when, Math.max(0, wakesAt - when)), fire),
    };
    const read = vi.fn(async () => new Map()).mockImplementationOnce(() => sleep(env, 60_010).then(() => new Map()));
    const see = vi.fn();
    using _following = new FollowedRooms(
      { env: { ...env, timers }, warnings: toProcess },
      new Feeds(undefined),
      'rooms',
      read,
    ).follow('lobby', see);
    await sleep(env, 70_000);
    expect(see).toHaveBeenCalled();
    expect(warn).not.toHaveBeenCalled();
  }));
