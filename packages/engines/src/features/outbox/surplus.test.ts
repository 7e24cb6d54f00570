import { expect, test, vi } from 'vitest';
import { memory } from '../../backends/memory/index.ts';

test('what a message has besides key and body is one warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await using shared = memory();
  const message = { key: '7', body: 1, delayMs: 1000 };
  await shared.outbox().send(undefined as never, { key: '7', body: 0 }, message, message);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining('delayMs: ignored')]);
});
