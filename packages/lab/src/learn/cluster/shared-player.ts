import type { LabLink } from '../../link/lab-link.ts';
import { Player } from '../../page/player.ts';

let shared: Player | undefined;

/**
 * Opens a run in the player that all experiments share, so that the worker is loaded only once. This replaces the
 * previous run.
 */
export function playerFor(link: LabLink): Player {
  if (shared === undefined) shared = new Player(new Worker('worker.js', { type: 'module' }), link);
  else shared.open(link);
  return shared;
}
