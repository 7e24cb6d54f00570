import type { Disk } from '@quorate/env';
import { crc32c } from '@quorate/patterns/integrity';
import { StorageError } from '../../storage/errors.ts';
import { readText, replaceText } from '../../storage/text-file.ts';
import { RANGES_FORMAT } from '../protocol/commands.ts';
import { expectFormat } from '../support/format.ts';

const FILE = 'replicas.json';

export interface ReplicaRecord {
  readonly group: number;
  /**
   * Names the replica in the log, the snapshots and the engine. It is never reused, so a group that returns to this
   * node
   * starts empty, like one whose disk was replaced: it does not vote until a leader has repaired it. That makes
   * tombstones for removed replicas unnecessary.
   */
  readonly slot: number;
  /** The group's initial configuration if this node is one of its founders, and otherwise empty. */
  readonly founders: readonly number[];
}

/** The replicas that this node has. Data in any other slot is left over from a removed replica. */
export interface Manifest {
  /** The version of the directory that last changed the list. Earlier versions are ignored. */
  readonly version: number;
  readonly nextSlot: number;
  /** Whether the keys are in a storage engine. */
  readonly hasEngine: boolean;
  readonly replicas: readonly ReplicaRecord[];
}

export async function loadManifest(disk: Disk, path: string): Promise<Manifest | undefined> {
  const text = await readText(disk, `${path}/${FILE}`);
  if (text === undefined) return undefined;
  const { check, format, ...manifest } = fieldsOf(text);
  if (check !== checksumOf({ format, ...manifest })) {
    throw new StorageError(
      'damaged',
      `${path}/${FILE} is damaged: delete ${path}, and this node copies its ranges from the others`,
    );
  }
  expectFormat(format, `${path}/${FILE}`);
  return manifest as unknown as Manifest;
}

export function saveManifest(disk: Disk, path: string, manifest: Manifest): Promise<void> {
  const fields = { format: RANGES_FORMAT, ...manifest };
  return replaceText(disk, path, FILE, `${JSON.stringify({ ...fields, check: checksumOf(fields) })}\n`);
}

function fieldsOf(text: string): Record<string, unknown> {
  try {
    return { ...JSON.parse(text) };
  } catch {
    return {};
  }
}

function checksumOf(fields: object): number {
  return crc32c(0, new TextEncoder().encode(JSON.stringify(fields)));
}
