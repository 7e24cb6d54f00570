import { inspectActors } from '@quorate/actors';
import type { Command } from 'commander';
import { SettingsError } from '../../config/settings-error.ts';
import { engineCommand, listed } from './engine-command.ts';

export function actorsCommand(): Command {
  return engineCommand({
    name: 'actors',
    description: 'list the processes that host durable actors, their shards, or the busiest actors',
    argument: ['view', 'processes (default), shards or hot'],
    examples: [
      'quorate actors --engine postgres://app@db.example/shop',
      'quorate actors hot',
      'quorate actors shards --json',
    ],
    async ask(shared, view = 'processes', time) {
      if (!['processes', 'shards', 'hot'].includes(view))
        throw new SettingsError(`the view must be processes, shards or hot, not ${view}`);
      const groups = await inspectActors(shared, time);
      const all = <T>(itemsOf: (group: (typeof groups)[number]) => readonly T[]): (T & { group: string })[] =>
        groups.flatMap((group) => itemsOf(group).map((item) => ({ group: group.name, ...item })));
      if (view === 'shards')
        return listed(
          ['GROUP', 'SHARD', 'OWNER', 'GENERATION', 'MOVING TO'],
          all(({ shards }) => shards),
          ({ group, shard, owner, generation, movingTo }) => [group, shard, owner, generation, movingTo],
        );
      if (view === 'hot')
        return listed(
          ['GROUP', 'TYPE', 'ID', 'CALLS/S', 'QUEUED', 'SHARD', 'PROCESS'],
          all(({ hotActors }) => hotActors),
          (hot) => [hot.group, hot.type, hot.id, hot.callsPerSecond, hot.queued, hot.shard, hot.process],
        );
      return listed(
        ['GROUP', 'PROCESS', 'ADDRESS', 'STATUS', 'SHARDS', 'ACTORS', 'CALLS/S', 'TYPES'],
        all(({ processes }) => processes),
        ({ group, id, address, status, shards, activeActors, callsPerSecond, types }) => {
          const versions = Object.entries(types).map(([type, version]) => `${type}@${version}`);
          return [group, id, address, status, shards, activeActors, callsPerSecond, versions.join()];
        },
      );
    },
  });
}
