import type { Coordinator, Fence } from '@quorate/engines';
import { expect } from 'vitest';

interface Store {
  read(outbox: string, position: number, limit: number, under: Fence): Promise<{ position: number; body: string }[]>;
  remove(outbox: string, positions: readonly number[]): Promise<void>;
  park(outbox: string, position: number, holdsKey: boolean, why: string, under: Fence): Promise<void>;
}

/** Returns the store that a relay uses, so that a test can control the timing of its calls. */
export const outboxStoreOf = ({ backend }: { readonly backend: object }): Store =>
  (backend as { outboxes: Store }).outboxes;

/**
 * Checks that a relay delivers every message after a failover. `setBack` empties the outbox and resets its positions,
 * like a failover to a lagging standby. One delivery is still in flight at that point.
 */
export async function expectAllAfterFailover<Tx>(
  shared: Coordinator<Tx>,
  setBack: () => Promise<unknown>,
): Promise<void> {
  const outbox = shared.outbox<number>('failover');
  const send = (key: string, ...bodies: number[]): Promise<void> =>
    shared.once(`failover ${key}`, (tx) => outbox.send(tx as never, ...bodies.map((body) => ({ key, body }))));
  const seen: number[] = [];
  const controller = new AbortController();
  const deliver = async ({ body }: { readonly body: number }): Promise<void> => {
    seen.push(body);
    if (body !== 3) return;
    await setBack();
    await send('new', 4, 5, 6, 7);
    await new Promise((resolve) => setTimeout(resolve, 500));
  };
  await setBack();
  const relaying = outbox.relay(deliver, { signal: controller.signal, pollMs: 50 });
  await send('old', 1, 2, 3);
  await expect.poll(() => seen, { timeout: 20_000 }).toEqual([1, 2, 3, 4, 5, 6, 7]);
  controller.abort();
  await relaying;
}

/**
 * Checks that a running relay delivers the remaining messages after `deleteParked` deletes a dead letter, as an
 * operator would with SQL.
 */
export async function expectRestAfterDeletion<Tx>(
  shared: Coordinator<Tx>,
  deleteParked: () => Promise<unknown>,
): Promise<void> {
  const outbox = shared.outbox<number>('by hand');
  await shared.once('by hand', (tx) => outbox.send(tx as never, ...[1, 2, 3].map((body) => ({ key: 'k', body }))));
  const seen: number[] = [];
  const controller = new AbortController();
  const deliver = ({ body }: { readonly body: number }): void => {
    if (body === 1) throw new Error('never');
    seen.push(body);
  };
  const relaying = outbox.relay(deliver, { signal: controller.signal, pollMs: 50, attemptsMax: 1 });
  await expect.poll(() => outbox.deadLetters(), { timeout: 20_000 }).toHaveLength(1);
  expect(await outbox.deadLetters({ limit: Number.MAX_SAFE_INTEGER })).toHaveLength(1);
  await deleteParked();
  await expect.poll(() => seen, { timeout: 20_000 }).toEqual([2, 3]);
  controller.abort();
  await relaying;
}
