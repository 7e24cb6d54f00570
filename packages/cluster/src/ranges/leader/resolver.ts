/**
 * Finishes two-phase commits, so that none depends on its coordinator surviving. As home, the leader tells the other
 * ranges about each commit. As participant, it asks home about locks that have been held for long.
 */
import type { Instant } from '@quorate/patterns/base';
import type { Lock } from '../machine/lock-table.ts';
import type { Decision } from '../protocol/commands.ts';
import { type AttemptId, nameOf } from '../protocol/transactions.ts';
import type { LeaderContext } from './leader-context.ts';

/** A lock this old is taken as abandoned. If it is not, its transaction is aborted and retried, which is safe. */
const ABANDONED_AFTER_MS = 1000;

export class Resolver {
  readonly #context: LeaderContext;
  /** The names of the decisions that are being announced, or wait to be forgotten. */
  readonly #announcing = new Set<string>();
  #announced: AttemptId[] = [];
  #lockedSince = new Map<Lock, Instant>();
  readonly #recovering = new Set<Lock>();

  constructor(context: LeaderContext) {
    this.#context = context;
  }

  announce(decision: Decision): void {
    const name = nameOf(decision.id);
    if (this.#announcing.has(name)) return;
    this.#announcing.add(name);
    const { id, stamp, participants } = decision;
    const { router, spawn } = this.#context;
    const replies = Promise.all(participants.map((key) => router.propose(key, { kind: 'resolve', id, key, stamp })));
    spawn(
      replies.then((all) => {
        if (all.every(({ kind }) => kind === 'ok')) this.#announced.push(id);
        else this.#announcing.delete(name);
      }),
    );
  }

  tick(): void {
    const { env, state, spawn } = this.#context;
    if (this.#announced.length > 0) spawn(this.#forget());
    for (const [name, decision] of state.outcomes.decisions) if (!this.#announcing.has(name)) this.announce(decision);
    const now = env.clock.monotonic();
    this.#lockedSince = new Map(Array.from(state.locks.all(), (lock) => [lock, this.#lockedSince.get(lock) ?? now]));
    for (const [lock, since] of this.#lockedSince) {
      if (now - since >= ABANDONED_AFTER_MS && !this.#recovering.has(lock)) spawn(this.#recover(lock));
    }
  }

  async #forget(): Promise<void> {
    const ids = this.#announced;
    this.#announced = [];
    await this.#context.batcher.submit({ kind: 'forget', ids });
    for (const id of ids) this.#announcing.delete(nameOf(id));
  }

  async #recover(lock: Lock): Promise<void> {
    const { router, batcher } = this.#context;
    const { id, anchor } = lock;
    this.#recovering.add(lock);
    const outcome = await router.propose(anchor, { kind: 'settle', id, anchor });
    if (outcome.kind === 'committed' || outcome.kind === 'aborted' || outcome.kind === 'forgotten') {
      const key = (lock.writes[0] ?? lock.reads[0])!.start;
      await batcher.submit({ kind: 'resolve', id, key, stamp: outcome.kind === 'committed' ? outcome : undefined });
    }
    this.#recovering.delete(lock);
  }
}
