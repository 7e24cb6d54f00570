/** `quorate ranges`: shows and rearranges the ranges of the transactional key-value store. */
import type { Client } from '@quorate/cluster/client';
import { KvError } from '@quorate/cluster/kv';
import type { RangeStatus, RangesStatus } from '@quorate/cluster/ranges';
import { Command } from 'commander';
import { findMember } from '../cluster/members.ts';
import { formatBytes } from '../cluster/status.ts';
import { formatEncodedKey, formatKey, parseKey } from '../kv/notation.ts';
import { columns } from '../support/columns.ts';
import { pluralize } from '../support/pluralize.ts';
import { Progress, withSeconds } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';

const PROGRESS_EVERY_MS = 500;
/** Moving a node's replicas takes as long as copying its data. */
const DRAIN_TIMEOUT_MS = 24 * 3_600_000;

/** The figures of a range come from its leader. */
const UNKNOWN = { sizeBytes: null, keys: null, locks: null, operationsPerSecond: null };

async function run(flags: ClientFlags, work: (client: Client, signal: AbortSignal) => Promise<void>): Promise<void> {
  process.exitCode = await withClient(flags, (client, signal) => work(client, signal).then(() => 0));
}

const bytesOf = ({ start }: RangeStatus): Uint8Array => Buffer.from(start, 'hex');

const startOf = ({ start }: RangeStatus): string => (start === '' ? '(first key)' : formatEncodedKey(start));

function formatRanges({ timestamps, directoryLeader, ranges, nodes }: RangesStatus): string {
  if (timestamps === undefined) return 'the key-value store has not been used yet, so it has no ranges';
  const rangeRows = ranges.map((range) => {
    const notes = [
      range.activity === 'idle' ? [] : range.activity,
      range.isPinned ? 'pinned' : [],
      range.lagging.map((name) => `${name} lags`),
    ];
    const figures = [range.keys, formatBytes(range.sizeBytes), range.operationsPerSecond].map((figure) =>
      range.leader === undefined ? 'unknown' : figure,
    );
    return [
      range.id,
      startOf(range),
      range.leader ?? 'none',
      range.replicas.toSorted().join(','),
      ...figures,
      notes.flat().join(', '),
    ].map(String);
  });
  const nodeRows = nodes
    .toSorted((a, b) => a.name.localeCompare(b.name))
    .map(({ name, replicas, leaders, isLive, isDraining }) =>
      [name, replicas, leaders, [isLive ? 'live' : 'unreachable', ...(isDraining ? ['draining'] : [])].join(', ')].map(
        String,
      ),
    );
  return [
    columns([['RANGE', 'STARTS AT', 'LEADER', 'REPLICAS', 'KEYS', 'SIZE', 'OPS/S', ''], ...rangeRows]),
    columns([['NODE', 'REPLICAS', 'LEADS', 'STATE'], ...nodeRows]),
    `${directoryLeader} leads the directory${timestamps === 'oracle' ? ' and runs the timestamp oracle' : '; timestamps use commit wait'}`,
  ].join('\n\n');
}

const listCommand = (): Command =>
  clientCommand('list', 'list the ranges with their leaders, replicas and sizes')
    .option('--json', 'print the result as JSON', false)
    .action((flags: ClientFlags & { json: boolean }) =>
      run(flags, async (client, signal) => {
        const status = await client.ranges.status({ signal });
        const ranges = status.ranges.map((range) => (range.leader === undefined ? { ...range, ...UNKNOWN } : range));
        print(flags.json ? JSON.stringify({ ...status, ranges }, null, 2) : formatRanges(status));
      }),
    );

const splitCommand = (): Command =>
  clientCommand('split', 'make a range start at a key, and keep that boundary', [
    'quorate ranges split users/m',
    `quorate ranges split '["orders",1000]'`,
  ])
    .argument('<key>', 'the key, as a path or a JSON array', parseKey)
    .action((key: ReturnType<typeof parseKey>, flags: ClientFlags) =>
      run(flags, async (client, signal) => {
        await withSeconds('splitting', () => client.ranges.split(key, { signal }));
        print(`a range starts at ${formatKey(key)}`);
      }),
    );

const mergeCommand = (): Command =>
  clientCommand('merge', 'merge the range that starts at a key with its predecessor')
    .argument('<key>', 'the key, as quorate ranges prints it', parseKey)
    .action((key: ReturnType<typeof parseKey>, flags: ClientFlags) =>
      run(flags, async (client, signal) => {
        const { ranges } = await client.ranges.status({ signal });
        const range = ranges.find((each) => startOf(each) === formatKey(key));
        if (range === undefined) {
          throw new KvError(
            'invalid-argument',
            `no range starts at ${formatKey(key)}: list them with "quorate ranges"`,
          );
        }
        await withSeconds('merging', () => client.ranges.merge(bytesOf(range), { signal }));
        print(`merged range ${range.id} with its predecessor`);
      }),
    );

const drainCommand = (): Command =>
  clientCommand('drain', 'move all replicas off a member, and wait; the move goes on after Ctrl-C')
    .argument('<member>', 'name or ID of the member')
    .option('--cancel', 'let the member have replicas again', false)
    .option('--force', 'start although it is not safe now; each range waits until it can move', false)
    .action((who: string, flags: ClientFlags & { cancel: boolean; force: boolean }) =>
      run(flags, async (client, signal) => {
        const { id, name } = await findMember(client, who, signal);
        if (flags.cancel) await client.ranges.undrain(id, { signal });
        else await drain(client, id, flags.force, signal);
        print(flags.cancel ? `${name} may have replicas again` : `${name} has no replicas, and can be removed`);
      }),
    );

async function drain({ ranges }: Client, member: number, force: boolean, signal: AbortSignal): Promise<void> {
  using progress = new Progress();
  const show = async (): Promise<void> => {
    const left = (await ranges.status({ signal })).nodes.find(({ id }) => id === member)?.replicas ?? 0;
    progress.show(() => `${pluralize(left, 'replica')} left`);
  };
  // A failure also ends the drain, which reports it.
  const timer = setInterval(() => show().catch(() => {}), PROGRESS_EVERY_MS);
  await ranges.drain(member, { signal, force, timeoutMs: DRAIN_TIMEOUT_MS }).finally(() => clearInterval(timer));
}

export function rangesCommand(): Command {
  return new Command('ranges')
    .description('show, split, merge and drain the ranges of the transactional key-value store')
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(splitCommand())
    .addCommand(mergeCommand())
    .addCommand(drainCommand());
}
