import { expect, test, vi } from 'vitest';
import { memory } from './memory/index.ts';
import { warnOfUndone } from './undone.ts';

test('work that gives an Observable or a failed Response is a warning, once', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await using shared = memory();
  await shared.once('fine', () => new Response());
  await shared.once('strict', () => Object.defineProperty({}, 'pipe', { get: () => expect.unreachable() }));
  for (const key of 'ab') await shared.once(key, () => ({ subscribe() {}, pipe() {} }));
  await shared.sagas('orders', [{ name: 'pay', run: () => new Response('', { status: 500 }) }]).run('7', {});
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringMatching(/once .* lastValueFrom/),
    expect.stringMatching(/saga .* status 500/),
  ]);
});

test('so is a generator', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  warnOfUndone('a job', (async function* () {})());
  expect(warn.mock.calls[0]?.[0]).toMatch(/a generator, which nobody runs/);
});
