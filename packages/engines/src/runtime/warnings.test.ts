import { expect, test, vi } from 'vitest';
import { Warnings } from './warnings.ts';

test("control characters in a warning, and in its error, cannot forge a line of the process's log", () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const error = new Error('no\n    at forged (x.js:1:1)\u009b', { cause: new Error('a\rb') });
  new Warnings().emit('QUORATE_QUEUE', 'job 7\n\u001b[2J failed', error);
  const [message, { detail }] = warn.mock.calls[0] as unknown as [string, { detail: string }];
  expect(message).toBe('job 7\\u000a\\u001b[2J failed');
  expect(detail).not.toMatch(/[^\P{Cc}\n]|\n\s+at forged/u);
  expect(detail).toContain('warnings.test.ts');
});

test('onWarning receives the escaped message, and the error as it was', () => {
  const onWarning = vi.fn();
  new Warnings({ onWarning }).emit('QUORATE_QUEUE', 'a\nb', new Error('c\nd'));
  expect(onWarning.mock.calls).toMatchObject([[{ message: 'a\\u000ab', errorDetails: { message: 'c\nd' } }]]);
});
