/** The worker process of `seed-pool.ts`. It runs one seed at a time. */
import { runSeed, type SeedOptions } from '@quorate/scenarios/core';
import type { Reply } from './seed-pool.ts';

// Ctrl-C reaches both this process and its parent. Ignore it, and let the parent decide when to stop.
process.on('SIGINT', () => {});
process.on('disconnect', () => process.exit());
process.on('message', (run: SeedOptions) => {
  const before = process.cpuUsage();
  runSeed(run).then(
    (result) => {
      const { user, system } = process.cpuUsage(before);
      send({ kind: 'done', result, cpuMs: (user + system) / 1000 });
    },
    (error: unknown) =>
      send({ kind: 'failed', why: error instanceof Error ? (error.stack ?? error.message) : String(error) }),
  );
});

function send(reply: Reply): void {
  process.send?.(reply);
}
