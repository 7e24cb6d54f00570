/**
 * Detects a hot reload that starts the actors again without closing the earlier ones. Both sets would share the shards,
 * so some actors would keep running the old code.
 */
import type { Context, Running } from '@quorate/engines/internal';
import type { ActorType } from '../api/definition.ts';
import type { Scope } from './scope.ts';

interface Hosted {
  /** Identifies the group and its backend. */
  readonly secret: string;
  /** The source text of each type's functions. */
  readonly sources: ReadonlyMap<string, string>;
}

/** A reload may also load this module again, so the list is not kept in it. */
const RUNNING: unique symbol = Symbol.for('quorate.actors.running');

const sourceOf = ({ state, migrate, calls, reads, alarms }: ActorType): string =>
  JSON.stringify([state, migrate, calls, reads, alarms], (_name, value: unknown) =>
    typeof value === 'function' ? String(value) : value,
  );

const identityOf = ({ version, state, migrate, calls, reads, alarms }: ActorType): unknown[] => [
  version,
  state,
  migrate,
  ...[calls, reads, alarms].flatMap((table) => [undefined, ...Object.entries(table).flat()]),
];

/** Refuses types that the coordinator hosts with other code. With `hotReload`, waits until those have been closed. */
export async function declareActors(
  { declarations }: Context<unknown>,
  group: string,
  types: readonly ActorType[],
  running: Running,
): Promise<void> {
  const closing: Promise<unknown>[] = [];
  for (const type of types) {
    const subject = `actor type ${type.name} of group ${JSON.stringify(group)}`;
    declarations.start(
      { subject, identity: identityOf(type), advice: 'close the earlier actors first' },
      (replaced) => {
        closing.push(replaced);
        return running;
      },
    );
  }
  await Promise.all(closing);
}

/**
 * Warns if another coordinator of this process runs other code for one of `types`. It is not refused, because tests of
 * a rolling upgrade do that on purpose.
 */
export function warnOfHotReload(scope: Scope, secret: string, types: Iterable<ActorType>): void {
  // The processes of a simulation share one global object.
  if (scope.settings.clientOnly || !('secured' in scope.env)) return;
  const global = globalThis as { [RUNNING]?: Set<Hosted> };
  const running = global[RUNNING] ?? new Set();
  global[RUNNING] = running;
  const own: Hosted = { secret, sources: new Map([...types].map((type) => [type.name, sourceOf(type)])) };
  const siblings = [...running].filter((other) => other.secret === secret);
  const changed = [...own.sources]
    .filter(([name, source]) => siblings.some(({ sources }) => (sources.get(name) ?? source) !== source))
    .map(([name]) => name);
  if (changed.length > 0) {
    const message = `another coordinator in this process already hosts ${changed.join(', ')} with different code, as after a hot reload, and some actors will keep running the old code: close the earlier coordinator before you call startActors() again`;
    scope.warn('QUORATE_ACTORS', 'reload', message);
  }
  running.add(own);
  scope.stopped.addEventListener('abort', () => running.delete(own));
}
