/** Assigns every test file to one tier by its name and folder. CONTRIBUTING.md describes the tiers. */

export const TIERS = ['unit', 'integration', 'long'] as const;
export type Tier = (typeof TIERS)[number];

/** Folders whose tests all need real servers, real processes under faults, a browser or a package registry. */
const INTEGRATION_FOLDERS =
  /^tests\/(adapters|backends|chaos|compatibility|examples|gateways|packaging|services|web-pages)\//;

/** Simulated clusters and exhaustive checks of production code. They need no server, but each takes seconds. */
const LARGER_SIMULATIONS = [
  /^packages\/cluster\/src\/leaderless\/(disk|expiry|inspection|partitions|recovery)\//,
  /^packages\/cluster\/src\/raft\/(many-groups|snapshots\/snapshots)\.test/,
  /^packages\/cluster\/src\/node\/((backup|faults|health|membership|recovery)\/|users\.test)/,
  /^packages\/cluster\/src\/(client\/connection\/silent-leader|leaderless\/sessions\/session|ranges\/ranges)\.test/,
  /^packages\/cluster\/src\/core\/machine\/machine\.prop\.test/,
  /^packages\/engines\/src\/.*\/(saga\/recover|steps\/limits|handlers\/fatal-work\.sim)\.test/,
  /^packages\/(gateways\/src\/consul\/discovery|services\/src\/cells\/cells)\.test/,
  /^tests\/(generated-applications\/accounting|simulation\/store\.sim)\.test/,
  /^packages\/patterns\/src\/(consensus\/raft\/simulation\/cluster\.prop|crdt\/laws|quorum\/quorum\.prop)\.test/,
  /^packages\/patterns\/src\/detection\/\w+-time\.test/,
];

/**
 * Model checks and simulations of kernels that no feature uses. They are not named `*.long.test.ts`, because mutation
 * testing leaves such files out.
 */
const CATALOGUE_SIMULATIONS = [
  /^packages\/patterns\/src\/consensus\/paxos\/.*\/(model|simulation\.prop)\.test/,
  /^packages\/patterns\/src\/(election\/converge|replication\/log\/log-cluster|transactions\/commit-explore)\.test/,
];

/** Returns the tier of a test file, given its path from the repository root. */
export function tierOf(path: string): Tier {
  const isIn = (patterns: readonly RegExp[]): boolean => patterns.some((pattern) => pattern.test(path));
  if (isIn([/\.(long|soak)\.test\.ts$/, ...CATALOGUE_SIMULATIONS])) return 'long';
  if (isIn([/\.integration\.test\.ts$/, INTEGRATION_FOLDERS, ...LARGER_SIMULATIONS])) return 'integration';
  return 'unit';
}

/** Files that run again in the long tier, with more seeds or with every server and driver. */
const SCALED = [
  /\.sim\.test\.ts$/,
  /^packages\/engines\/src\/features\/(cache|ids|outbox)\/\1\.test\.ts$/,
  /^tests\/backends\/(mysql|postgres|quorate|redis)\/\1\.test\.ts$/,
  /^tests\/backends\/(actors|postgres\/pgbouncer)\.test\.ts$/,
];

/** Whether a run of `tier` includes the file. */
export function runsIn(tier: Tier, path: string): boolean {
  return tierOf(path) === tier || (tier === 'long' && SCALED.some((pattern) => pattern.test(path)));
}
