/** The actors of this process whose messages or alarms keep failing. Operators see them as a problem. */
import { type Context, ProcessDirectory, type ProcessTask } from '@quorate/engines/internal';
import { idOf, typeOf } from './keys.ts';

/** A first and a second failure may be passing. */
const FAILURES_TOLERATED = 2;
const ACTORS_MAX = 1001;
/** How many of them a process names to operators, for each type. */
const EXAMPLES_MAX = 50;
/** Twice the longest delay between retries. What has not failed again by then was dropped, or has moved away. */
const FORGET_MS = 600_000;

interface Failure {
  readonly error: string;
  readonly at: number;
  /** The key of the actor that has sent the message. */
  readonly sender: string | undefined;
}

export class FailingActors {
  readonly #context: Context<unknown>;
  /** For each actor, the failures by the id of the message or the alarm. */
  readonly #actors = new Map<string, Map<string, Failure>>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Lists a hosted type among the tasks of this process until `stopped` aborts. */
  publish(group: string, type: string, version: number, stopped: AbortSignal): void {
    const report = (): ProcessTask => ({ kind: 'actors', name: group, part: type, version, failure: this.#of(type) });
    this.#context.state(ProcessDirectory).addTask(stopped, report);
  }

  /**
   * Returns true if the message or alarm was not listed before.
   *
   * @param attempt The number of earlier attempts.
   */
  failed(actor: string, id: string, attempt: number, error: string, sender?: string): boolean {
    if (attempt < FAILURES_TOLERATED) return false;
    if (!this.#actors.has(actor) && this.#actors.size < ACTORS_MAX) {
      this.#actors.set(actor, new Map());
      this.#context.state(ProcessDirectory).taskChanged();
    }
    const failures = this.#actors.get(actor);
    const isListed = failures?.has(id) === true;
    // Without room in the list, only the number of the attempt can tell that the problem is new.
    if (failures === undefined || (!isListed && failures.size >= ACTORS_MAX)) return attempt === FAILURES_TOLERATED;
    failures.set(id, { error, sender, at: this.#context.env.clock.monotonic() });
    return !isListed;
  }

  has(actor: string): boolean {
    return this.#actors.has(actor);
  }

  /** Forgets one message or alarm, or all of the actor. */
  resolved(actor: string, id?: string): void {
    const failures = this.#actors.get(actor);
    if (failures === undefined) return;
    if (id !== undefined) failures.delete(id);
    if (id !== undefined && failures.size > 0) return;
    this.#actors.delete(actor);
    this.#context.state(ProcessDirectory).taskChanged();
  }

  #of(type: string): ProcessTask['failure'] {
    const since = this.#context.env.clock.monotonic() - FORGET_MS;
    for (const [actor, failures] of this.#actors)
      for (const [id, { at }] of failures) if (at < since) this.resolved(actor, id);
    const failing = [...this.#actors].filter(([actor]) => typeOf(actor) === type);
    if (failing.length === 0) return undefined;
    // A message is stored with its sender, so an operator needs one example for each sender.
    const [first, ...others] = failing
      .reverse()
      .slice(0, EXAMPLES_MAX)
      .flatMap(([actor, failures]) =>
        Array.from(new Map(failures.values().map((each) => [each.sender, each])).values(), ({ error, sender }) => ({
          error,
          example: idOf(actor),
          ...(sender !== undefined && { sender: { type: typeOf(sender), id: idOf(sender) } }),
        })),
      );
    return {
      count: failing.length,
      ...first!,
      ...(others.length > 0 && { others: others.slice(0, EXAMPLES_MAX - 1) }),
    };
  }
}
