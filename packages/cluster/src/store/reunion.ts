/** After a cut: those with whom a process was in step, which have run on without it, and whose data it has not had since. Those that have only just started have nothing to tell. */
import type { Members } from '../membership/index.ts';

export class Reunion {
  readonly #members: Members;
  readonly #isHeard: (member: string) => boolean;
  /** The run of each that was heard last. */
  readonly #runs: Map<string, number | undefined> = new Map();

  constructor(members: Members, isHeard: (member: string) => boolean) {
    this.#members = members;
    this.#isHeard = isHeard;
  }

  get unheard(): number {
    const members = this.#members;
    const hasRunOn = (member: string): boolean => this.#runs.get(member) === members.epochOf(member);
    return [...members.others].filter((member) => hasRunOn(member) && !this.#isHeard(member)).length;
  }

  /** Whenever somebody has been heard. */
  note(): void {
    const members = this.#members;
    for (const member of this.#runs.keys()) if (members.epochOf(member) === undefined) this.#runs.delete(member);
    for (const member of members.others) if (this.#isHeard(member)) this.#runs.set(member, members.epochOf(member));
  }
}
