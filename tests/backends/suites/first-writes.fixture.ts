/**
 * Without `prepare()`, a coordinator's first write waits for the check for a codec. Its transaction can end meanwhile.
 */
import type { Coordinator } from '@quorate/engines';
import { expect } from 'vitest';

interface Connection {
  query(text: string): Promise<unknown>;
}

/**
 * @param open Returns a new coordinator that is not prepared.
 * @param tx A connection outside a transaction.
 */
export async function expectFirstWritesInTheirTransaction<Tx>(
  open: () => Coordinator<Tx>,
  tx: NoInfer<Tx> & Connection,
): Promise<void> {
  const writes: Record<string, (shared: Coordinator<Tx>, body: string) => Promise<unknown>> = {
    job: (shared, body) => shared.queue('first').add(body, { tx }),
    event: (shared, body) => shared.stream('first').append([{ key: 'key', body }], { tx }),
    message: (shared, body) => shared.outbox('first').send(tx as never, { key: 'key', body }),
  };
  const refused = { status: 'rejected', reason: { code: 'invalid-argument', outcome: 'not-applied' } };
  for (const [kind, write] of Object.entries(writes))
    for (const end of ['rollback', 'commit'])
      for (const isReused of [false, true]) {
        const shared = open();
        await tx.query('begin');
        const sent = [write(shared, 'overtaken'), tx.query(end)];
        // The next user of the connection begins a transaction, and commits it.
        if (isReused) sent.push(tx.query('begin'), write(shared, 'next'));
        const [overtaken, ...others] = await Promise.allSettled(sent);
        await tx.query('commit');
        expect({ overtaken, others }, `${kind}, ${end}, ${isReused}`).toMatchObject({
          overtaken: refused,
          others: others.map(() => ({ status: 'fulfilled' })),
        });
      }
  const shared = open();
  expect({
    jobs: (await shared.queue('first').list('waiting')).jobs.map(({ data }) => data),
    events: await Array.fromAsync(shared.stream('first').read(), ({ body }) => body),
    messages: (await shared.outboxes()).find(({ name }) => name === 'first')?.waiting,
  }).toEqual({ jobs: ['next', 'next'], events: ['next', 'next'], messages: 2 });
}
