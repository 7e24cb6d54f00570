import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, test } from 'vitest';
import { simulated } from '../platform/simulated.fixture.ts';
import { outbox } from './index.ts';

interface Message {
  readonly id: number;
  readonly order: string;
}
const message = (id: number, order = 'a'): Message => ({ id, order });

describe('outbox', () => {
  test('reads and publishes in the async context of its creation, not that of the caller of wake()', async () => {
    const [scope, seen, rows] = [new AsyncLocalStorage<string>(), new Set<unknown>(), new Set<Message>()];
    const noted = <T>(value: T): T => seen.add(scope.getStore()) && value;
    const table = { read: () => noted([...rows]), sent: (row: Message) => noted(rows.delete(row)) };
    const relay = scope.run('start', () => outbox(table, noted));
    await relay.idle();
    rows.add(message(1));
    await scope.run('request', () => relay.idle());
    await relay.close();
    expect([rows.size, ...seen]).toEqual([0, 'start']);
  });
  test('publishes the messages of an array in order and removes them', async () => {
    const messages = ['one', 'two', 'two'];
    const sent: string[] = [];
    const relay = outbox(messages, (text) => void sent.push(text));
    await relay.idle();
    messages.push('three');
    await relay.idle();
    expect(sent).toEqual(['one', 'two', 'two', 'three']);
    expect(messages).toEqual([]);
  });
  test('retries after an error that cannot be converted to a string and has a throwing getter', () =>
    simulated(async (env) => {
      const errors = [Object.create(null, { retryable: { get: () => JSON.parse('') } })];
      const messages = ['one'];
      const publish = (): unknown => errors.length > 0 && Promise.reject(errors.pop());
      const relay = outbox(messages, publish, { env, giveUp: () => expect.unreachable() });
      await relay.idle();
      expect([errors, messages]).toEqual([[], []]);
    }));
  test('retries a message until it succeeds, blocking only later messages with the same key', () =>
    simulated(async (env) => {
      let failures = 3;
      const sent: number[] = [];
      const messages = [message(1, 'a'), message(2, 'a'), message(3, 'b')];
      const publish = ({ id }: Message): void => {
        if (id === 1 && failures-- > 0) throw new Error('away');
        sent.push(id);
      };
      const relay = outbox(messages, publish, { env, keyOf: ({ order }) => order });
      await relay.idle();
      expect(sent).toEqual([3, 1, 2]);
    }));
  test('polls a table that returns new objects on each read, and publishes each row once', () =>
    simulated(async (env, sleep) => {
      const rows = new Map([1, 2, 3].map((id) => [id, message(id)]));
      const sent: number[] = [];
      const table = {
        read: async (limit: number) => {
          const found = [...rows.values()].slice(0, limit).map((row) => ({ ...row }));
          await sleep(20);
          return found;
        },
        sent: async ({ id }: Message) => {
          await sleep(5);
          rows.delete(id);
        },
      };
      const publish = async ({ id }: Message): Promise<void> => {
        await sleep(3);
        sent.push(id);
      };
      const relay = outbox(table, publish, { env, keyOf: ({ id }) => `${id}` });
      await sleep(500);
      rows.set(4, message(4));
      await sleep(1_500);
      expect(sent).toEqual([1, 2, 3, 4]);
      expect(rows.size).toBe(0);
      await relay.close();
      rows.set(5, message(5));
      await sleep(5_000);
      expect(sent).toHaveLength(4);
    }));
  test('treats a Response that is not ok as a failure', () =>
    simulated(async (env) => {
      const statuses = [503, 429, 200];
      const publish = (): Response => new Response(null, { status: statuses.shift()! });
      const messages = ['a'];
      await outbox(messages, publish, { env }).idle();
      expect([statuses, messages]).toEqual([[], []]);
    }));
  test('passes a message that keeps failing to giveUp', () =>
    simulated(async (env) => {
      const aborted: unknown[] = [];
      const attempts: number[] = [];
      const relay = outbox(['poison', 'good'], (text) => (text === 'poison' ? Promise.reject(new Error('no')) : 1), {
        env,
        attemptsMax: 3,
        giveUp: (text, why) => aborted.push([text, why]),
        onEvent: (event) => event.kind === 'failed' && attempts.push(event.attempt),
      });
      await relay.idle();
      expect(aborted).toEqual([['poison', 'no']]);
      expect(attempts).toEqual([1, 2, 3]);
    }));
  test('publishes again after a timeout, and aborts the first attempt', () =>
    simulated(async (env) => {
      const signals: AbortSignal[] = [];
      const publish = (_message: string, { signal }: { readonly signal: AbortSignal }): Promise<void> | undefined => {
        signals.push(signal);
        return signals.length === 1 ? new Promise(() => {}) : undefined;
      };
      await outbox(['a'], publish, { env, timeoutMs: 1_000 }).idle();
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
    }));
  test('rejects attemptsMax without giveUp, and an invalid store', () => {
    expect(() => outbox([], () => 1, { attemptsMax: 3 })).toThrow('outbox: attemptsMax needs giveUp');
    expect(() => outbox({} as never, () => 1)).toThrow('must be an array, or an object with read() and sent() methods');
  });
});
