import { expect, test } from 'vitest';
import { HashingThread } from './hashing-thread.ts';
import { passwords } from './passwords.ts';

test("hashes passwords in etcd's bcrypt format and verifies them", async () => {
  const hash = await passwords.hash('päss wörd');
  expect(hash).toMatch(/^\$2[ab]\$10\$.{53}$/);
  expect(await passwords.matches('päss wörd', hash)).toBe(true);
  expect(await passwords.matches('pass word', hash)).toBe(false);
});

test('rejects a password that bcrypt would truncate', async () => {
  await expect(passwords.hash('x'.repeat(73))).rejects.toMatchObject({ code: 'invalid-request' });
});

test('bounds the hashing queue and does not block the event loop', async () => {
  const thread = new HashingThread(30);
  let turns = 0;
  const counting = setInterval(() => {
    turns += 1;
  }, 1);
  const all = await Promise.allSettled(Array.from({ length: 40 }, () => thread.run({ password: 'x', cost: 6 })));
  clearInterval(counting);
  const refused = all.flatMap((one) => (one.status === 'rejected' ? [one.reason as { code: string }] : []));
  expect([refused.length, refused[0]!.code]).toEqual([10, 'too-many-requests']);
  expect(turns).toBeGreaterThan(5);
});
