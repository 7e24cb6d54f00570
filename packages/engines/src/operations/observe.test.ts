import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, test } from 'vitest';
import { memory } from '../memory/index.ts';
import { observe } from './observe.ts';

test.each([
  ['never ends', () => new Promise<void>(() => {})],
  ['rejects with nothing', () => Promise.reject()],
  ['shares the refusal of a saga', () => Promise.reject(new SagaRefusal('no money'))],
])('a delivery that %s has failed', async (_how, deliver) => {
  const outcomes: string[] = [];
  using _ = observe((kind) => (outcome) => kind === 'outbox.deliver' && outcomes.push(outcome));
  await using shared = memory();
  const outbox = shared.outbox('o');
  await outbox.send(undefined, { key: 'k', body: 1 });
  void outbox.relay(deliver, { sendMs: 20 });
  await expect.poll(() => outcomes[0], { timeout: 20_000 }).toBe('failed');
});
