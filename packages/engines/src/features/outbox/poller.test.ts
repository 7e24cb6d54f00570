import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

test('an idle relay is woken by a message from another instance', () =>
  simulated(async (shared, env, backend) => {
    const delivered: unknown[] = [];
    void shared.outbox().relay(({ body }) => void delivered.push(body), { pollMs: 60_000 });
    await sleep(env, 30_000);
    await new Coordinator(backend, env).outbox().send(undefined, { key: 'k', body: 1 });
    await sleep(env, 1);
    expect(delivered).toEqual([1]);
    await shared.close();
  }));

test('without wake-ups, a steady stream of messages does not postpone the next poll', () =>
  simulated(async (shared, env, backend) => {
    Object.assign(backend.outboxes, { wakeups: undefined });
    const [outbox, delivered] = [shared.outbox(), [] as unknown[]];
    void outbox.relay(({ body }) => void delivered.push(body));
    await sleep(env, 1000);
    for (let body = 0; body < 20; body++) {
      await outbox.send(undefined, { key: 'k', body });
      await sleep(env, 10);
    }
    expect(delivered.length).toBeGreaterThan(15);
    await shared.close();
  }));
