import type { Coordinator } from 'quorate/engines';
import { fail, range, type Scenarios, WAIT } from './scenario.fixture.ts';

async function send(shared: Coordinator, name: string, keys: readonly string[]): Promise<void> {
  const outbox = shared.outbox(name);
  const messages = keys.map((key, body) => ({ key, body }));
  if (shared.backend.name === 'memory') await outbox.send(undefined as never, ...messages);
  else if (shared.backend.name === 'sqlite')
    await shared.transaction((tx) => shared.within(tx).send(outbox, ...messages));
  else await shared.transaction((tx) => outbox.send(tx, ...messages));
}

async function addDeadLetters(shared: Coordinator, name: string, keys: readonly string[]): Promise<void> {
  const parked = async (): Promise<number> => (await shared.outboxes()).find((each) => each.name === name)?.parked ?? 0;
  const wanted = (await parked()) + keys.length;
  await send(shared, name, keys);
  const stop = new AbortController();
  const relay = shared.outbox(name).relay(fail, { attemptsMax: 1, whenPoisoned: 'skip', signal: stop.signal });
  while ((await parked()) < wanted) await new Promise((resolve) => setTimeout(resolve, 100));
  stop.abort();
  await relay;
}

export const OUTBOXES: Scenarios = {
  async 'retrying a dead letter says how many its key has, and sends only those'({ shared, operator, name, expect }) {
    await addDeadLetters(shared, name, ['ann', 'ann', 'bob']);
    const retry = (await operator.open('outboxes', { outbox: name })).button('Retry', 'ann');
    const preview = await retry.preview();
    expect(preview.message).toBe('This requeues 2 dead letters: all those of the key ann.');
    await addDeadLetters(shared, name, ['ann']);
    expect((await retry.confirm(preview.params)).status).toBe(409);
    expect(await retry.click()).toMatchObject({ message: 'Requeued 3 dead letters.' });
    expect((await retry.click()).status).toBe(409);
  },

  async 'every dead letter of an outbox is reachable, and all can be retried'({ shared, operator, name, expect }) {
    await addDeadLetters(
      shared,
      name,
      range(205).map((index) => `key ${index}.`),
    );
    const first = await (await operator.open('outboxes', { search: name })).follow(name);
    expect(new Set(await first.allLines()).size).toBe(205);
    const last = await (await operator.open('outboxes', { outbox: name, search: 'key 204.' })).follow('key 204.');
    expect(last.fact('Key')).toBe('key 204.');
    expect(await last.button('Drop').click()).toMatchObject({ message: 'Dropped 1 dead letter.' });
    expect(await first.selection('Drop').click()).toMatchObject({ message: 'Dropped 25 dead letters.' });
    expect(await first.button('Retry all').click()).toMatchObject({ message: 'Requeued 179 dead letters.' });
  },

  async 'an outbox whose deliveries fail is a problem, with its error'({ shared, operator, name, expect }) {
    await send(shared, name, ['ann', 'bob']);
    const stop = new AbortController();
    const deliver = (): Promise<void> => Promise.reject(new Error('HTTP 503'));
    const relay = shared
      .outbox(name)
      .relay(deliver, { attemptsMax: 10_000, retryDelayMs: () => 200, signal: stop.signal });
    await expect
      .poll(() => operator.problems(name), WAIT)
      .toEqual([expect.stringMatching(/2 messages pending.*HTTP 503/)]);
    const screen = await operator.open('outboxes', { outbox: name });
    expect([screen.fact('Pending'), screen.text]).toEqual(['2', expect.stringContaining('HTTP 503')]);
    stop.abort();
    await relay;
  },
};
