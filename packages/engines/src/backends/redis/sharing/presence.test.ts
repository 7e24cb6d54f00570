import { expect, onTestFinished, test, vi } from 'vitest';
import { redis } from '../index.ts';

/** Ann has joined. Then the server has lost her, and refuses her. */
async function refusing() {
  vi.useFakeTimers();
  const call = vi.fn(async (..._words: unknown[]): Promise<unknown> => '1.000');
  const shared = redis({ call });
  onTestFinished(async () => {
    vi.useRealTimers();
    await shared.close();
  });
  const room = shared.presence('room');
  await room.join('ann', 'first');
  const refusal = Object.assign(new Error('READONLY a replica'), { name: 'ReplyError' });
  call.mockImplementation(async (...words) => (String(words.slice(2)).includes(' ann') ? Promise.reject(refusal) : []));
  return { call, room };
}

test('after two joins at once that are refused, the one before goes on being renewed', async () => {
  const { call, room } = await refusing();
  await Promise.allSettled([room.join('ann', 'second'), room.join('ann', 'third')]);
  await vi.advanceTimersByTimeAsync(4000);
  expect(call.mock.lastCall).toContain('"first"');
});

test('a room in which those of this process cannot stay is not listed without them', async () => {
  const { room } = await refusing();
  await vi.advanceTimersByTimeAsync(4000);
  await expect(room.list()).rejects.toMatchObject({ code: 'unavailable' });
});
