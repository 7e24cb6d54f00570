import { expect, test } from 'vitest';
import { formatQuorumSetting, parseQuorumSetting } from './setting.ts';

test('a setting is written as N/R/W', () => {
  expect(parseQuorumSetting('5/2/4')).toEqual({ replicas: 5, answers: 2, copies: 4, sloppy: false });
  for (const text of ['3/1/2', '3/2/2/sloppy']) expect(formatQuorumSetting(parseQuorumSetting(text))).toBe(text);
});

test.each([
  ['3/4/1', /R, .* from 1 to N \(3\), got 4/],
  ['3/1/4', /W, .* from 1 to N \(3\), got 4/],
  ['3/0/1', /R, .* got 0/],
  ['0/1/1', /N, .* at least 1/],
  ['3/2', /use N\/R\/W/],
  ['3/2/2/strict', /use N\/R\/W/],
])('%s is rejected with the reason', (text, why) => {
  expect(() => parseQuorumSetting(text)).toThrow(why);
});
