/** `recover`: creates a new cluster from one surviving member after quorum is permanently lost. */
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type RecoveryReport, recoverDataDirectory } from '@quorate/cluster/node';
import type { RangesRecovery } from '@quorate/cluster/ranges';
import { createNodeEnv } from '@quorate/env/node';
import { Command } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { lmdbOpener } from 'quorate/internal/node/lmdb-engine';
import { loadSettings } from '../../config/load-settings.ts';
import { formatEncodedKey } from '../kv/notation.ts';
import { pluralize } from '../support/pluralize.ts';
import { explainedInterrupt, withSeconds } from '../support/terminal.ts';

/** The number of spans and of keys that are printed. The rest is in a file. */
const LINES_MAX = 20;

interface RecoverFlags {
  readonly config?: string;
  readonly name?: string;
  readonly dataDir?: string;
  readonly initialCluster?: string;
  readonly clusterToken?: string;
}

export function recoverCommand(): Command {
  return new Command('recover')
    .description('turn a surviving member into a new one-member cluster after quorum is permanently lost')
    .option('--config <file>', 'JSON configuration file, as for serve')
    .option('--name <text>', 'name of the surviving member')
    .option('--data-dir <directory>', 'data directory of the member, which must be stopped')
    .option('--initial-cluster <cluster>', 'this member only, as name=host:port; other members join later')
    .option('--cluster-token <text>', 'distinguishes clusters that have the same members')
    .action(async ({ config, ...flags }: RecoverFlags) => {
      const { name, initialCluster, clusterToken, dataDir } = loadSettings({ flags, environment: {}, file: config });
      if (Object.keys(initialCluster).length > 1) {
        throw new SettingsError(
          `a recovered cluster starts with one member, and others join later: add --initial-cluster ${name}=${initialCluster[name]}`,
        );
      }
      using env = createNodeEnv({ log: { level: 'error' } });
      const dataDirectory = resolve(dataDir);
      using _ = explainedInterrupt('run the same command again to resume');
      const openEngine = (directory: string) => lmdbOpener()(directory);
      const survivor = { name, dataDirectory, initialCluster, clusterToken, openEngine };
      const report = await withSeconds('recovering', () => recoverDataDirectory(env, survivor));
      process.stdout.write(`${formatReport(name, dataDirectory, initialCluster, report)}\n`);
      if (report.ranges === undefined) return;
      const file = `${report.kept}/ranges-report.txt`;
      await writeFile(file, `${formatRanges(report.ranges, Number.POSITIVE_INFINITY).join('\n')}\n`, { mode: 0o600 });
      process.stdout.write(`the whole report on the key-value store is in ${file}\n`);
    });
}

function formatReport(
  name: string,
  directory: string,
  members: Readonly<Record<string, string>>,
  { clusterId, oldClusterId, revision, leases, lastIndex, uncommitted, damage, ranges, kept }: RecoveryReport,
): string {
  const lines = [
    `recovered ${name} of the new cluster ${clusterId} in ${directory}: revision ${revision}, ${leases} leases, from entry ${lastIndex} of the old log`,
    'may be missing: recent writes that the lost members acknowledged without this member',
  ];
  if (damage !== undefined) lines.push(`missing: data that was damaged on this member: ${damage}`);

  if (uncommitted > 0) {
    lines.push(`kept: the last ${uncommitted} entries, which may not have been committed`);
  }
  if (ranges !== undefined) lines.push(...formatRanges(ranges, LINES_MAX));
  lines.push(
    `the previous data is in ${kept}: remove it once the new cluster works`,
    `start this member as usual, then add others with empty data directories and --join ${members[name]}`,
    `never restart members of the old cluster ${oldClusterId}: the new cluster rejects them, but a majority of them would run as a separate cluster`,
  );
  return lines.join('\n');
}

const SPAN_STATES = { lost: 'lost', incomplete: 'incomplete', kept: 'may be stale' } as const;

function formatRanges(recovery: RangesRecovery, linesMax: number): readonly string[] {
  const { keys, spans, finished, aborted, inconsistentKeys, unreadable } = recovery;
  const limited = (lines: readonly string[]): readonly string[] =>
    lines.length <= linesMax ? lines : [...lines.slice(0, linesMax), `  and ${lines.length - linesMax} more`];
  // The worst come first, so that they are not cut off.
  const spanLines = Object.entries(SPAN_STATES).flatMap(([kind, label]) =>
    spans
      .filter(({ state }) => state === kind)
      .map(({ start, end, lastCommitAtMs }) => {
        const from = start === '' ? 'the first key' : formatEncodedKey(start);
        const to = end === undefined ? 'the last key' : `before ${formatEncodedKey(end)}`;
        const last =
          lastCommitAtMs === undefined ? '' : `; its last commit here was at ${new Date(lastCommitAtMs).toISOString()}`;
        return `  ${label}: from ${from} to ${to}${last}`;
      }),
  );
  return [
    `kept: ${pluralize(keys, 'key')} of the transactional key-value store; ${pluralize(finished, 'open transaction')} finished, ${aborted} aborted`,
    ...unreadable.map((why) => `  unreadable: ${why}`),
    ...limited(spanLines),
    ...limited(inconsistentKeys.map((key) => `  may be inconsistent: ${formatEncodedKey(key)}`)),
  ];
}
