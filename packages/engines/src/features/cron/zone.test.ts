import { expect, test, vi } from 'vitest';
import { checkZone } from './zone.ts';

test('an abbreviation that may mean another place is a warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  for (const name of ['UTC', 'GMT', 'CET', 'Europe/London', 'BST']) checkZone(name);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining('BST is interpreted as Asia/Dhaka')]);
});
