import { expect, test } from 'vitest';
import type { RecordedMessage } from '../record/recording.ts';
import { lostOpacityOf, progressOf } from './geometry.ts';

const recorded = (endMs: number, fate: RecordedMessage['fate']): RecordedMessage => ({
  sent: { kind: 'sent', atMs: 0, id: 1, from: 'n1', to: 'n2', message: { kind: 'heartbeat', term: 1 } },
  endMs,
  fate,
});

test('an undelivered message fades out, whether or not its fate is known yet', () => {
  const fates = [
    recorded(Number.POSITIVE_INFINITY, undefined),
    recorded(2500, { lost: '' }),
    recorded(2500, 'received'),
  ];
  for (const each of fates) {
    expect([100, 120, 260, 400, 2000].map((atMs) => lostOpacityOf(each, atMs))).toEqual([
      undefined,
      undefined,
      0.5,
      0,
      0,
    ]);
    expect([20, 100, 400].map((atMs) => progressOf(each, atMs))).toEqual([0.25, 0.5, 0.5]);
  }
  expect(lostOpacityOf(fates[2]!, 2480)).toBeUndefined();
  expect(progressOf(fates[2]!, 2480)).toBe(0.75);
});
