import type { Context } from './context.ts';
import { invalid } from './errors/engine-error.ts';
import { Operation } from './tracing/operation.ts';

type Feature = 'job' | 'outbox' | 'saga';

interface Declaration {
  readonly identity: readonly unknown[];
}

const DUPLICATE = new Operation('name.duplicate');

const WARNING_CODES = { job: 'QUORATE_JOB', outbox: 'QUORATE_OUTBOX', saga: 'QUORATE_SAGA' } as const;

/**
 * The jobs and relays that are active on one coordinator. Two declarations of one name behave like two instances of the
 * application: each piece of work goes to only one of them. That is harmless only if both do the same.
 */
export class Declarations {
  readonly #context: Context<unknown>;
  readonly #active = new Map<string, Set<Declaration>>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /**
   * Registers a declaration until the result is disposed of.
   *
   * @param identity The functions and settings that determine what it does. They are compared with `===`.
   */
  add(feature: Feature, name: string, identity: readonly unknown[]): Disposable {
    const key = `${feature}/${name}`;
    const [declaration, all] = [{ identity }, this.#active.get(key) ?? new Set<Declaration>()];
    this.#active.set(key, all.add(declaration));
    return {
      [Symbol.dispose]: () => {
        if (all.delete(declaration) && all.size === 0) this.#active.delete(key);
      },
    };
  }

  /** Whether the name has active declarations that differ. */
  isDuplicate(feature: Feature, name: string): boolean {
    const [first, ...others] = this.#active.get(`${feature}/${name}`) ?? [];
    return others.some(({ identity }) => !isSameIdentity(identity, first!.identity));
  }

  /** Warns once per name, and counts every duplicate as a failed operation. */
  reportDuplicate(feature: Feature, name: string, message: string): void {
    const { backend, warnings } = this.#context;
    warnings.once(WARNING_CODES[feature], message, { key: `duplicate ${feature}/${name}` });
    if (DUPLICATE.isObserved) DUPLICATE.begin({ engine: backend.name, name, feature })(invalid(message));
  }
}

export const isSameIdentity = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length === b.length && a.every((part, index) => part === b[index]);
