/** Chooses the member that streams a backup. */
import { isEarlierRelease } from '@quorate/cluster/client';
import type { MemberHealth } from '../cluster/member-health.ts';

export interface BackupSource {
  /** Undefined if the member that the client is connected to will do. */
  readonly address: string | undefined;
  /** Whether the backup must contain the CRDT stores. */
  readonly hasCrdt: boolean;
  /** What the backup may lack. */
  readonly warnings: readonly string[];
}

/** Prefers the healthiest host of the CRDT stores, if they are wanted. Avoids members of an earlier release. */
export function backupSource(all: readonly MemberHealth[], wantsCrdt: boolean): BackupSource {
  const responding = all.flatMap(({ member, health }) => (health === undefined ? [] : { member, ...health }));
  const earlier = responding.filter(isEarlierRelease);
  const current = responding
    .filter((each) => !isEarlierRelease(each))
    .sort((a, b) => Number(b.isReady) - Number(a.isReady));
  const fallback = earlier.length === 0 ? undefined : current[0]?.member.peerAddress;
  if (!wantsCrdt) return { address: fallback, hasCrdt: false, warnings: [] };

  const hosts = current.flatMap(({ member, stores, isReady }) => {
    const problems = stores.find(({ store }) => store === 'crdt')?.problems;
    return problems === undefined ? [] : { member, problems, isReady };
  });
  const [best] = hosts.sort((a, b) => Number(b.isReady) - Number(a.isReady) || a.problems.length - b.problems.length);
  const warnings = (best?.problems ?? []).map(({ message }) => `${best!.member.name}: ${message}`);
  for (const { member } of all.filter(({ health }) => health === undefined))
    warnings.push(`${member.name} does not respond: CRDT data that only it has is not included`);
  // A current host reads the partitions of the earlier ones. Without any current member, the backup is refused.
  if (best === undefined && fallback !== undefined)
    for (const { member } of earlier)
      warnings.push(`${member.name} runs an earlier release: if it hosts CRDT stores, they are not included`);
  return { address: best?.member.peerAddress ?? fallback, hasCrdt: best !== undefined, warnings };
}
