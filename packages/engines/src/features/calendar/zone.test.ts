import { expect, test } from 'vitest';
import { Warnings } from '../../runtime/warnings.ts';
import { checkZone } from './zone.ts';

test('warns about an ambiguous time zone abbreviation', () => {
  const messages: string[] = [];
  const warnings = new Warnings({ onWarning: ({ message }) => messages.push(message) });
  for (const name of ['UTC', 'GMT', 'CET', 'Europe/London', 'BST']) checkZone(name, warnings);
  expect(messages).toEqual([expect.stringContaining('BST is ambiguous, and is interpreted as Asia/Dhaka')]);
});
