/** Records when each member died or left, to decide which entries of the membership table can be removed. */
export class Tombstones {
  /** In insertion order. */
  readonly #goneAt = new Map<string, number>();

  add(member: string, goneAt: number): void {
    this.#goneAt.delete(member);
    this.#goneAt.set(member, goneAt);
  }

  remove(member: string): void {
    this.#goneAt.delete(member);
  }

  /** Returns how long ago `member` died or left, or undefined if it has no tombstone. */
  ageMs(member: string, now: number): number | undefined {
    const goneAt = this.#goneAt.get(member);
    return goneAt === undefined ? undefined : Math.max(0, now - goneAt);
  }

  /** Removes and returns the members whose tombstones are at least `keepMs` old. O(tombstones). */
  takeOlder(keepMs: number, now: number): string[] {
    const old: string[] = [];
    for (const [member, goneAt] of this.#goneAt) if (now - goneAt >= keepMs) old.push(member);
    for (const member of old) this.#goneAt.delete(member);
    return old;
  }

  /** Removes and returns the member whose tombstone was added first. O(1). */
  takeFirst(): string | undefined {
    for (const member of this.#goneAt.keys()) {
      this.#goneAt.delete(member);
      return member;
    }
    return undefined;
  }
}
