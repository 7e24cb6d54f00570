import type { Shared } from '../section.ts';

/** Reads the clock of the backend, whose times the jobs and runs carry. */
export const serverTime = async ({ backend }: Shared): Promise<number> =>
  Math.floor((await backend.now?.()) ?? Date.now());
