/**
 * When a leader may acknowledge a record, which determines what survives a failover. Joshi, "Patterns of Distributed
 * Systems", 2023, "Leader and Followers" and "High-Water Mark"; Kleppmann, "Designing Data-Intensive Applications",
 * 2017, chapter 5.
 *
 * - `asynchronous`: once one replica has it, normally the leader.
 * - `semi-synchronous`: once k + 1 replicas have it, normally the leader and k followers (MySQL's semi-synchronous
 *   replication, MongoDB's `w`, Raft with k of 2k followers).
 * - `synchronous`: once every in-sync replica has it (Kafka's `acks=all`, PacificA). The in-sync set never shrinks
 *   below `copiesMin`.
 *
 * No mode degrades to a weaker one when followers are slow. A timeout results in an unknown outcome, never in an
 * acknowledgement.
 */

export type ReplicationMode =
  | { readonly kind: 'asynchronous' }
  | { readonly kind: 'semi-synchronous'; readonly followers: number }
  | { readonly kind: 'synchronous'; readonly copiesMin: number };

export interface ReplicationFacts {
  readonly replicas: number;
  /** The minimum number of copies of an acknowledged record, including the leader's. */
  readonly copies: number;
  /** How many replicas can be lost permanently without losing an acknowledged record. */
  readonly lossesTolerated: number;
  /** How many replicas can be down while writes still succeed (if synchronous, once they have left the in-sync set). */
  readonly writesTolerate: number;
  /** How many of `answersFrom` must respond in a failover, so that one of them has every acknowledged record. */
  readonly answers: number;
  readonly answersFrom: 'replicas' | 'in-sync';
}

/** Computes a mode's guarantees. Throws `RangeError` unless it needs from 1 to `replicas` copies. O(1). */
export function replicationFacts(mode: ReplicationMode, replicas: number): ReplicationFacts {
  if (!Number.isInteger(replicas) || replicas < 1)
    throw new RangeError(`replicas must be a positive integer, got ${replicas}`);
  const copies = copiesOf(mode);
  if (!Number.isInteger(copies) || copies < 1 || copies > replicas)
    throw new RangeError(`the copies of a record must be a whole number from 1 to ${replicas} replicas, got ${copies}`);
  const synchronous = mode.kind === 'synchronous';
  return {
    replicas,
    copies,
    lossesTolerated: copies - 1,
    writesTolerate: replicas - copies,
    answers: synchronous ? 1 : replicas - copies + 1,
    answersFrom: synchronous ? 'in-sync' : 'replicas',
  };
}

function copiesOf(mode: ReplicationMode): number {
  switch (mode.kind) {
    case 'asynchronous':
      return 1;
    case 'semi-synchronous':
      return mode.followers + 1;
    case 'synchronous':
      return mode.copiesMin;
  }
}

/**
 * Explains a mode's guarantees and risks in English sentences.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export function describeReplication(mode: ReplicationMode, replicas: number): string[] {
  const facts = replicationFacts(mode, replicas);
  const survives = `An acknowledged record is on ${count(facts.copies, 'copy', 'copies')} at least and survives the loss of any ${facts.lossesTolerated}.`;
  switch (mode.kind) {
    case 'asynchronous':
      return [
        'A record is acknowledged as soon as one replica, normally the leader, has it on disk.',
        `A failover loses every acknowledged record that the new leader had not fetched yet. Only when all ${replicas} replicas answer, the old leader among them, is nothing lost.`,
        'Readers of any replica may have seen records that are lost.',
        `Records are acknowledged while the leader is up, with ${count(facts.writesTolerate, 'follower', 'followers')} down.`,
      ];
    case 'semi-synchronous':
      return [
        `A record is acknowledged when ${facts.copies} of ${replicas} replicas have it on disk: normally the leader and ${count(mode.followers, 'follower', 'followers')}.`,
        survives,
        `A failover loses nothing that was acknowledged when ${facts.answers} of ${replicas} replicas answer; with fewer, it waits or may lose records.`,
        `Records are acknowledged with ${count(facts.writesTolerate, 'replica', 'replicas')} down, as fast as the ${ordinal(mode.followers)} follower.`,
      ];
    case 'synchronous':
      return [
        'A record is acknowledged when every replica of the in-sync set has it on disk.',
        survives,
        'A failover loses nothing that was acknowledged when any one replica of the in-sync set answers; none outside the set may lead.',
        `Records are acknowledged as fast as the slowest replica in the set; a failed replica delays writes until it is removed from the set, which never shrinks below ${count(facts.copies, 'replica', 'replicas')}.`,
      ];
  }
}

/**
 * Returns the highest value that a write quorum of this mode has reached. With durable log ends, that is the high-water
 * mark. With contact times, it is the latest time at which no other leader can have existed. `nothing` is the value for
 * a replica whose state is unknown. O(replicas · log replicas).
 */
export function quorumValue(
  mode: ReplicationMode,
  replicas: readonly string[],
  inSync: readonly string[],
  valueOf: (replica: string) => number | undefined,
  nothing: number,
): number {
  const synchronous = mode.kind === 'synchronous';
  const values = (synchronous ? inSync : replicas).map((replica) => valueOf(replica) ?? nothing);
  const needed = synchronous ? Math.max(mode.copiesMin, inSync.length) : copiesOf(mode);
  return values.sort((a, b) => b - a)[needed - 1] ?? nothing;
}

function count(number: number, one: string, many: string): string {
  return number === 1 ? `1 ${one}` : `${number} ${many}`;
}

function ordinal(place: number): string {
  const words = ['', 'fastest', 'second fastest', 'third fastest'];
  return words[place] ?? `${place}th fastest`;
}
