import { expect, test } from 'vitest';
import { isColoured, Progress } from './terminal.ts';

test('uses colours only on a terminal and without NO_COLOR', () => {
  expect(isColoured({ isTTY: true }, {})).toBe(true);
  expect(isColoured({ isTTY: true }, { NO_COLOR: '' })).toBe(true);
  expect(isColoured({ isTTY: true }, { NO_COLOR: '1' })).toBe(false);
  expect(isColoured({}, {})).toBe(false);
});

function shownOn(isTTY: boolean): string[] {
  const written: string[] = [];
  let now = 0;
  {
    using progress = new Progress({ isTTY, write: (text) => written.push(text) }, () => now);
    for (; now < 250; now += 10) progress.show(() => String(now));
  }
  return written;
}
test('updates the progress line at most ten times a second and clears it at the end', () => {
  expect(shownOn(true)).toEqual(['\r\u001b[K0', '\r\u001b[K100', '\r\u001b[K200', '\r\u001b[K']);
});
test('writes no progress to a pipe', () => expect(shownOn(false)).toEqual([]));
