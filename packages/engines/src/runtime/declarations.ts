/**
 * The names that are in use on one coordinator. Two declarations of a name behave like two instances of the
 * application: each piece of work goes to only one of them. That is harmless only if both do the same, so one that
 * differs is refused. See docs/decisions/0051-refuse-instead-of-warning.md.
 */
import { offAbort, onAbort } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';
import { invalid } from './errors/engine-error.ts';

export interface Declaration {
  /** Names it uniquely, as in an error message: `cron job cleanup`. */
  readonly subject: string;
  /** The functions and settings that determine what it does. They are compared with `===`. */
  readonly identity: readonly unknown[];
  /** Compares functions by their source text, for features that are commonly declared in a loop or per request. */
  readonly allowsClosures?: boolean;
  /** What the application should do instead of declaring it twice. */
  readonly advice: string;
}

/** Background work that a declaration has started. */
export interface Running {
  /** Aborts when it begins to stop. Its name is free from then on. */
  readonly stopping: AbortSignal;
  stop(): unknown;
}

/** What the equal declarations of a name that has no end, such as a cache, share. */
export interface Definition<T> {
  readonly value: T;
  /** Set once `hotReload` has replaced it. */
  successor?: Definition<T>;
}

/** Older definitions are no longer checked. An application may have a cache for each tenant. */
const DEFINITIONS_MAX = 1000;

export class Declarations {
  readonly #hotReload: boolean;
  readonly #running = new Map<string, Map<Running, readonly unknown[]>>();
  readonly #definitions = new LruMap<Definition<unknown> & { readonly identity: readonly unknown[] }>(DEFINITIONS_MAX);

  constructor(hotReload: boolean) {
    this.#hotReload = hotReload;
  }

  /**
   * Calls `begin`, unless other work runs under the name. With `hotReload`, stops the earlier work instead.
   *
   * @param begin Receives a promise that resolves when the earlier work has stopped.
   */
  start<T extends Running>(declaration: Declaration, begin: (replaced: Promise<unknown>) => T): T {
    const { subject } = declaration;
    const identity = identityOf(declaration);
    const earlier = [...(this.#running.get(subject) ?? [])];
    if (!this.#hotReload && earlier.some(([, other]) => !isSame(other, identity))) throw conflict(declaration);
    const running = begin(Promise.allSettled(this.#hotReload ? earlier.map(([each]) => each.stop()) : []));
    if (running.stopping.aborted) return running;
    const active = this.#running.get(subject) ?? new Map<Running, readonly unknown[]>();
    this.#running.set(subject, active.set(running, identity));
    const listener = {
      handleEvent: (): void => {
        offAbort(running.stopping, listener);
        if (active.delete(running) && active.size === 0) this.#running.delete(subject);
      },
    };
    onAbort(running.stopping, listener);
    return running;
  }

  /** Returns the definition of a name, which has the `value` of the first equal declaration. */
  define<T>(declaration: Declaration, value: T): Definition<T> {
    const identity = identityOf(declaration);
    const earlier = this.#definitions.get(declaration.subject);
    if (earlier !== undefined && isSame(earlier.identity, identity)) return earlier as Definition<T>;
    if (earlier !== undefined && !this.#hotReload) throw conflict(declaration);
    const definition = { identity, value };
    this.#definitions.set(declaration.subject, definition);
    if (earlier !== undefined) earlier.successor = definition;
    return definition;
  }
}

/** Returns the value of the definition that has replaced this one last, if any has. */
export function replacementOf<T>({ successor }: Definition<T>): T | undefined {
  let latest = successor;
  while (latest?.successor !== undefined) latest = latest.successor;
  return latest?.value;
}

const identityOf = ({ identity, allowsClosures }: Declaration): readonly unknown[] =>
  allowsClosures === true ? identity.map(sourceOf) : identity;

/** All bound functions have the same source text, so only their names tell two methods apart. */
const sourceOf = (part: unknown): string =>
  typeof part === 'function' && part.name.startsWith('bound ') ? part.name : String(part);

const isSame = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length === b.length && a.every((part, index) => part === b[index]);

const conflict = ({ subject, advice }: Declaration): Error =>
  invalid(
    `${subject} is already declared differently on this coordinator: ${advice}. If the code was reloaded during development, create the coordinator with hotReload: true`,
  );
