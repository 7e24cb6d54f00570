import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test.each([{}, { replicas: 1 }])('with %j, errors name the invalid value and what is expected', async (options) => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await apps.within('a', async (node) => {
    const texts = node.store('texts', { ...options, type: 'text' });
    const logins = node.store('logins', { ...options, type: 'expiring' });
    const visits = node.store('visits', { ...options, type: 'counter' });
    const [number, text] = [5 as never, '5' as never];
    const refusals: [() => Promise<unknown>, string][] = [
      [() => texts.set('k', number), 'the new text must be a string, not 5'],
      [() => texts.insert('k', 0, number), 'the inserted text must be a string, not 5'],
      [() => texts.insert('k', 0.5, 'a'), 'an index in a text must be a non-negative integer, not 0.5'],
      [() => texts.remove('k', 0, Number.POSITIVE_INFINITY), 'not Infinity: to reach the end, pass the length'],
      [() => texts.merge('k', text), 'of a sharedText, not "5"'],
      [() => visits.add('k', text), 'must be a whole number, not "5"'],
      [
        () => visits.add('worn', 2 ** 52).then(() => visits.add('worn', 2 ** 52)),
        'delete the counter, then add its value again',
      ],
      [() => visits.add('k', 1, { copies: text }), 'not "5"'],
      [() => visits.get('k', { timeoutMs: text }), 'at most a day, not "5"'],
      [() => logins.set('k', 1, { ttlMs: text }), 'ttlMs must be a number of milliseconds above 0, not "5"'],
      [() => logins.touch('k', undefined as never), 'call touch(key, { ttlMs })'],
    ];
    for (const [call, message] of refusals) await expect(call()).rejects.toThrow(message);
  });
});

test('a write that needs more copies than there are processes reports how many are connected', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  await expect(apps.within('a', (node) => node.store('names').set('ann', 1, { copies: 9 }))).rejects.toMatchObject({
    outcome: 'unknown',
    message:
      'copies: 9 needs as many processes, and only 4 are connected: the write is kept and will replicate later; start more processes, or set fewer copies',
  });
  await apps.world.run({ forMs: 100 });
  expect(await apps.within('d', (node) => node.store('names').get('ann'))).toBe(1);
});
