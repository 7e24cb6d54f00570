import { expect, onTestFinished, test, vi } from 'vitest';
import { redis } from '../index.ts';

/** Ann has joined. The server has then lost her entry, and refuses new ones. */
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

test('after two concurrent joins are refused, the earlier entry is still renewed', async () => {
  const { call, room } = await refusing();
  await Promise.allSettled([room.join('ann', 'second'), room.join('ann', 'third')]);
  await vi.advanceTimersByTimeAsync(4000);
  expect(call.mock.lastCall).toContain('"first"');
});

test("a room is not listed without this process's members if their renewal fails", async () => {
  const { room } = await refusing();
  await vi.advanceTimersByTimeAsync(4000);
  await expect(room.list()).rejects.toMatchObject({ code: 'unavailable' });
});
