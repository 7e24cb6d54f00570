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
  /**
   * The functions and settings that determine what it does. They are compared with `===`, because two closures
   * of one function may have captured different values.
   */
  readonly identity: readonly unknown[];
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

type Declared = Definition<unknown> & Pick<Declaration, 'identity'>;

/** This many definitions outlive their objects. An application may have a cache or a limit for each tenant. */
const RECENT_MAX = 1000;

export class Declarations {
  readonly #hotReload: boolean;
  readonly #running = new Map<string, Map<Running, readonly unknown[]>>();
  readonly #definitions = new Map<string, WeakRef<Declared>>();
  readonly #recent = new LruMap<Declared>(RECENT_MAX);
  readonly #collected = new FinalizationRegistry<string>((subject) => {
    if (this.#definitions.get(subject)?.deref() === undefined) this.#definitions.delete(subject);
  });

  constructor(hotReload: boolean) {
    this.#hotReload = hotReload;
  }

  /**
   * Calls `begin`, unless other work runs under the name. With `hotReload`, stops the earlier work instead.
   *
   * @param begin Receives a promise that resolves when the earlier work has stopped.
   * @param others Further names that the work serves. `hotReload` stops nothing because of them.
   */
  start<T extends Running>(
    declaration: Declaration,
    begin: (replaced: Promise<unknown>) => T,
    others: readonly Declaration[] = [],
  ): T {
    const declarations = this.#hotReload ? [declaration] : [declaration, ...others];
    const stopping: unknown[] = [];
    for (const each of declarations)
      for (const [earlier, identity] of [...(this.#running.get(each.subject) ?? [])])
        if (this.#hotReload) stopping.push(earlier.stop());
        else if (!isSame(identity, each.identity)) throw conflict(each);
    const running = begin(Promise.allSettled(stopping));
    if (!running.stopping.aborted) for (const each of declarations) this.#addRunning(each, running);
    return running;
  }

  /**
   * Returns the definition of a name, which has the `value` of the first equal declaration. The name is in use for as
   * long as the caller keeps the result.
   */
  define<T>(declaration: Declaration, value: T): Definition<T> {
    const { subject, identity } = declaration;
    const earlier = this.#recent.get(subject) ?? this.#definitions.get(subject)?.deref();
    if (earlier !== undefined && isSame(earlier.identity, identity)) return earlier as Definition<T>;
    if (earlier !== undefined && !this.#hotReload) throw conflict(declaration);
    const definition = { identity, value };
    this.#recent.set(subject, definition);
    this.#definitions.set(subject, new WeakRef(definition));
    this.#collected.register(definition, subject);
    if (earlier !== undefined) earlier.successor = definition;
    return definition;
  }

  #addRunning({ subject, identity }: Declaration, running: Running): void {
    const active = this.#running.getOrInsertComputed(subject, () => new Map());
    active.set(running, identity);
    const listener = {
      handleEvent: (): void => {
        offAbort(running.stopping, listener);
        if (active.delete(running) && active.size === 0) this.#running.delete(subject);
      },
    };
    onAbort(running.stopping, listener);
  }
}

/** Returns the value of the definition that has replaced this one last, if any has. */
export function replacementOf<T>({ successor }: Definition<T>): T | undefined {
  let latest = successor;
  while (latest?.successor !== undefined) latest = latest.successor;
  return latest?.value;
}

const isSame = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length === b.length && a.every((part, index) => part === b[index]);

const conflict = ({ subject, advice }: Declaration): Error =>
  invalid(
    `${subject} is already declared differently on this coordinator: ${advice}. If the code was reloaded during development, create the coordinator with hotReload: true`,
  );
