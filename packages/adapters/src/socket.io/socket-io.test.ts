import { expect, test, vi } from 'vitest';
import { socketIoAdapter } from './socket-io.ts';

test('a message that is nested too deeply causes a warning, not a crash', async () => {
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

test('a server announces its shutdown only after its responses are published', async () => {
  const sent: string[] = [];
  const done = async (): Promise<void> => {};
  const named = (name: string) => ({
    ...{ join: done, leave: done },
    async publish(text: string) {
      if (text === '') return;
      if (name.includes('#')) await new Promise((resolve) => setTimeout(resolve, 20));
      sent.push(name);
    },
    async *[Symbol.asyncIterator]() {
      yield await new Promise<never>(() => {});
    },
  });
  const adapter = socketIoAdapter({ channel: named, presence: named })({ name: '/', server: {} } as never);
  void Object(adapter).doPublishResponse('a', {});
  await adapter.close();
  expect(sent).toEqual(['socket.io/#a', 'socket.io/']);
});

test('a server does not announce itself before its subscription is active', async () => {
  const join = vi.fn(async () => {});
  let hear = (_echo: string): void => {};
  const named = (name: string) => ({
    ...{ join, async leave() {}, async publish() {} },
    async *[Symbol.asyncIterator]() {
      yield await new Promise<never>((resolve) => {
        if (name.includes('#')) hear = (echo) => resolve(echo as never);
      });
    },
  });
  const adapter = socketIoAdapter({ channel: named, presence: named })({ name: '/', server: {} } as never);
  await new Promise((resolve) => setImmediate(resolve));
  expect(join).not.toHaveBeenCalled();
  hear('');
  await vi.waitFor(() => expect(join).toHaveBeenCalled());
  await adapter.close();
});

test('an undefined interval option uses the default', async () => {
  const done = async (): Promise<void> => {};
  const named = () => ({ publish: done, join: done, leave: done, async *[Symbol.asyncIterator]() {} });
  const options = { heartbeatInterval: undefined as never };
  const adapter = socketIoAdapter({ channel: named, presence: named }, options)({ name: '/', server: {} } as never);
  expect(adapter).toMatchObject({ _opts: { heartbeatInterval: 5000 } });
  await adapter.close();
});
