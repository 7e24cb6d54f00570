import type { Opening, System } from './system.ts';

/** Each module is loaded only in the processes of its contender. */
const MODULES = {
  quorate: () => import('./quorate.ts'),
  restate: () => import('./restate.ts'),
  dbos: () => import('./dbos.ts'),
  'bee-queue': () => import('./bee-queue.ts'),
  'graphile-worker': () => import('./graphile-worker.ts'),
  'redis-streams': () => import('./redis-streams.ts'),
};

export type Library = keyof typeof MODULES;

export const openSystem = async (library: Library, opening: Opening): Promise<System> =>
  (await MODULES[library]()).open(opening);
