/** Chooses the member that streams a backup. */
import type { MemberHealth } from '../cluster/member-health.ts';

export interface BackupSource {
  /** Undefined if the member that the client is connected to will do. */
  readonly address: string | undefined;
  /** Whether the backup must contain the CRDT stores. */
  readonly hasCrdt: boolean;
  /** What the backup may lack. */
  readonly warnings: readonly string[];
}

/** Prefers the healthiest host of the CRDT stores, if they are wanted. */
export function backupSource(all: readonly MemberHealth[], wantsCrdt: boolean): BackupSource {
  if (!wantsCrdt) return { address: undefined, hasCrdt: false, warnings: [] };

  const responding = all.flatMap(({ member, health }) => (health === undefined ? [] : { member, ...health }));
  const hosts = responding.flatMap(({ member, stores, isReady }) => {
    const problems = stores.find(({ store }) => store === 'crdt')?.problems;
    return problems === undefined ? [] : { member, problems, isReady };
  });
  const [best] = hosts.sort((a, b) => Number(b.isReady) - Number(a.isReady) || a.problems.length - b.problems.length);
  const warnings = (best?.problems ?? []).map(({ message }) => `${best!.member.name}: ${message}`);
  // Without a responding host, the connected member refuses the backup if it knows of one.
  for (const { member } of all.filter(({ health }) => health === undefined && best !== undefined))
    warnings.push(`${member.name} does not respond: CRDT data that only it has is not included`);
  return { address: best?.member.peerAddress, hasCrdt: best !== undefined, warnings };
}
