/** `locks`, `cron`, `queues` and the other commands that inspect and control what is stored in a backend. */

import type { Command } from 'commander';
import { cron } from './cron.ts';
import { engineCommand, type Listing, listed } from './engine-command.ts';
import { idempotencyCommand } from './idempotency.ts';
import { migrateCommand } from './migrate.ts';
import { outbox } from './outbox.ts';
import { problems } from './problems.ts';
import { queues } from './queues.ts';
import { sagas } from './sagas.ts';
import { schedules } from './schedules.ts';
import { stats } from './stats.ts';
import { streams } from './streams.ts';
import { workflows } from './workflows.ts';

const locks: Listing = {
  name: 'locks',
  description: 'list the locks held in a database, with their fencing tokens, and waiters if the backend reports them',
  argument: ['prefix', 'list only locks whose names have this prefix'],
  examples: [
    'quorate locks --engine postgres://app@db.example/shop',
    'quorate locks job/ --engine redis://cache.example',
    'quorate locks --lost',
  ],
  lost: {
    description: 'list the locks that were recently lost while a process was using them',
    async ask(shared, prefix = '', time) {
      const lost = (await shared.lostLocks(time)).filter(({ name }) => name.startsWith(prefix));
      return listed(['NAME', 'LOSSES', 'LAST LOST'], lost, ({ name, count, lastAt }) => [name, count, lastAt]);
    },
  },
  ask: async (shared, prefix, time) =>
    listed(['NAME', 'TOKEN', 'SINCE', 'SECONDS LEFT', 'WAITING'], await shared.locks(prefix ?? '', time), (lock) => {
      const seconds = lock.leftMs === undefined ? undefined : Math.ceil(lock.leftMs / 1000);
      return [lock.name, String(lock.token), lock.since, seconds, lock.waiting];
    }),
};

export function featureCommands(): Command[] {
  return [
    ...[queues, workflows, streams, schedules, cron, outbox, sagas].map(engineCommand),
    idempotencyCommand(),
    engineCommand(locks),
  ];
}

export function operatingCommands(): Command[] {
  return [engineCommand(problems), engineCommand(stats), migrateCommand()];
}
