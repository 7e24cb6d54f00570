import { expect, test, vi } from 'vitest';
import { socketIoAdapter } from './socket-io.ts';

test('a message that is too deep for this server is a warning, and ends no process', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const deep = `${'['.repeat(50_000)}"\\u0000"${']'.repeat(50_000)}`;
  const done = async (): Promise<void> => {};
  const giving = <T>(items: T[]) => ({
    ...{ publish: done, join: done, leave: done },
    async *[Symbol.asyncIterator]() {
      yield* items;
      await new Promise(() => {});
    },
  });
  const shared = { channel: () => giving([deep]), presence: () => giving<never>([]) };
  const adapter = socketIoAdapter(shared)({ name: '/', server: {} } as never);
  await expect.poll(() => warn.mock.calls[0]?.[0]).toContain('nested too deeply');
  await adapter.close();
});
