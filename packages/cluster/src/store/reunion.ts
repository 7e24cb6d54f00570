/** After a cut, on either side of it: whether the other side may have acknowledged writes that have not come yet. */
import type { Env } from '@quorate/env';
import type { Members, MemberView } from '../membership/index.ts';

/** One that has gone since then may have had the second copy of such a write. */
const LATELY_MS = 15 * 60_000;

export class Reunion {
  readonly #clock: Env['clock'];
  readonly #members: Members;
  readonly #isHeard: (member: string) => boolean;
  /** The run of each that was heard last. */
  readonly #runs: Map<string, number | undefined> = new Map();
  #isOpen: boolean | undefined;

  constructor({ clock }: Pick<Env, 'clock'>, members: Members, isHeard: (member: string) => boolean) {
    this.#clock = clock;
    this.#members = members;
    this.#isHeard = isHeard;
  }

  get isOpen(): boolean {
    this.#isOpen ??= this.#judge();
    return this.#isOpen;
  }

  /** Of a member or a connection. */
  noteChange(): void {
    this.#isOpen = undefined;
  }

  noteHeard(): void {
    const members = this.#members;
    this.noteChange();
    for (const member of this.#runs.keys()) if (members.epochOf(member) === undefined) this.#runs.delete(member);
    for (const member of members.others) if (this.#isHeard(member)) this.#runs.set(member, members.epochOf(member));
  }

  /** A write takes two. Where all of them have only just started, it is a deployment and no cut. */
  #judge(): boolean {
    const { all, others, epoch } = this.#members;
    const counts = ({ member, sinceMs }: MemberView): boolean =>
      others.has(member) || this.#clock.wall() - sinceMs < LATELY_MS;
    const hasRunOn = ({ member, state }: MemberView): boolean =>
      others.has(member) && (state.epoch === this.#runs.get(member) || state.epoch < epoch);
    const unheard = all.filter((each) => counts(each) && !this.#isHeard(each.member));
    return unheard.length > 1 && unheard.some(hasRunOn);
  }
}
