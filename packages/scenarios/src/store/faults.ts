/** The faults of the store simulation. Those that the core simulation also has use the same names. */
export const STORE_FAULTS = [
  'partition',
  'pause',
  'suspend',
  'clock',
  'kill',
  'join',
  'leave',
  'drain',
  'crash',
  'slow-disk',
  'disk-full',
  'bit-flip',
  'new-disk',
  'old-disk',
  'blackout',
  'ruin',
  'rolling-update',
  'rolling-restart',
  'scale',
  'shutdown',
] as const;
export type StoreFault = (typeof STORE_FAULTS)[number];

/**
 * Faults that need a data directory. In a `blackout`, all machines lose power just after a write is acknowledged.
 * `ruin` is a blackout in which the writing process also loses its disk.
 */
export const DISK_FAULTS: readonly StoreFault[] = [
  ...STORE_FAULTS.slice(STORE_FAULTS.indexOf('crash'), STORE_FAULTS.indexOf('ruin') + 1),
  'shutdown',
];
/** Orderly deployments. They run after the other faults have healed, and must not lose data or availability. */
export const DEPLOYMENTS = ['rolling-update', 'rolling-restart', 'scale', 'shutdown'] as const;
export type Deployment = (typeof DEPLOYMENTS)[number];
/** Faults that lose data on disk, which can then be recovered only from other processes. */
export const DISK_LOSS_FAULTS: readonly StoreFault[] = ['bit-flip', 'new-disk', 'old-disk', 'ruin'];
