/** Measures the idle load that docs/internals/runtime.md reports. */
import { setTimeout as pause } from 'node:timers/promises';
import { defineActor, startActors } from 'quorate/actors';
import type { Coordinator } from 'quorate/engines';
import { test } from 'vitest';
import { countedServers } from './idle.fixture.ts';

/**
 * By then the wait loop has backed off, the pools have closed idle connections, and sagas have had their first sweep.
 */
const SETTLE_MS = 75_000;
const MEASURE_MS = 60_000;

const counter = defineActor('counter', { state: () => 0, calls: { add: (self) => ++self.state } });

function work(shared: Coordinator<unknown>, queues: number, handler: () => void): void {
  for (let queue = 0; queue < queues; queue++) shared.queue(`queue-${queue}`).work(handler);
}

async function startService(shared: Coordinator<unknown>): Promise<void> {
  work(shared, 5, () => {});
  if (shared.backend.outboxes !== undefined) void shared.outbox('events').relay(() => {});
  void shared.sagas('orders', [{ name: 'step', run() {} }]).recover();
  await shared.cron('nightly', { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *`, timeZone: 'UTC' }, () => {});
  await startActors(shared, { counter });
}

test.concurrent.for(countedServers())(
  'an idle instance on %s sends at most two statements a second',
  { timeout: 400_000 },
  async ([name, start], { expect }) => {
    const server = await start();
    const instances = {
      leader: await server.open('service'),
      standby: await server.open('service'),
      workers: await server.open('queues'),
    };
    const sender = await server.open('queues');
    try {
      await startService(instances.leader.shared);
      await startService(instances.standby.shared);
      const handled = new Promise<void>((resolve) => work(instances.workers.shared, 200, resolve));
      await pause(SETTLE_MS);
      for (const { statements } of Object.values(instances)) statements.length = 0;
      const startedAt = performance.now();
      await pause(MEASURE_MS);
      const seconds = (performance.now() - startedAt) / 1000;
      const figures: string[] = [];
      for (const [role, { statements, connections }] of Object.entries(instances)) {
        figures.push(`${role} ${(statements.length / seconds).toFixed(2)}/s on ${connections()} connections`);
        expect
          .soft(statements.length / seconds, `${role}: ${[...new Set(statements)].join('\n')}`)
          .toBeLessThanOrEqual(2);
      }
      expect.soft(instances.workers.connections()).toBeLessThanOrEqual(2);
      const addedAt = performance.now();
      await sender.shared.queue('queue-199').add(1);
      await handled;
      console.log(
        `${name}: ${figures.join(', ')}; the next job started after ${Math.round(performance.now() - addedAt)} ms`,
      );
    } finally {
      await Promise.all([...Object.values(instances), sender].map((instance) => instance.close()));
      await server.stop();
    }
  },
);
