import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';
import type { Members } from '../../../membership/index.ts';

/** A node that crashes less often than twice in this time is declared dead in between. */
const LOOP_MS = 30_000;
const NAMES_MAX = 10_000;

interface Runs {
  readonly epoch: number;
  readonly hasLeft: boolean;
  /** The last two times at which the node restarted without having left. */
  readonly backAt: readonly Instant[];
}

/** Detects nodes that crash and restart so quickly that they always appear alive, although they do no work. */
export class CrashLoops {
  readonly #env: Pick<Env, 'clock'>;
  readonly #runs: LruMap<Runs> = new LruMap(NAMES_MAX);

  constructor(env: Pick<Env, 'clock'>, members: Pick<Members, 'onChange'>) {
    this.#env = env;
    members.onChange(({ member, state: { epoch, rank } }) => {
      const last = this.#runs.get(member);
      const hasCrashed = last !== undefined && last.epoch !== epoch && !last.hasLeft;
      const backAt = [...(last?.backAt ?? []), ...(hasCrashed ? [env.clock.monotonic()] : [])].slice(-2);
      this.#runs.set(member, { epoch, hasLeft: rank === 'left', backAt });
    });
  }

  has(name: string): boolean {
    const [before, last] = this.#runs.peek(name)?.backAt ?? [];
    return last !== undefined && this.#env.clock.monotonic() < Instant.add(before!, LOOP_MS);
  }
}
