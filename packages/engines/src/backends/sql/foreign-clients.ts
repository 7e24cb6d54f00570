/** Recognises clients whose `query` method cannot run Quorate's statements. Their errors would look like an outage. */
import { invalid } from '../../runtime/errors/engine-error.ts';

const METHODS_BY_LIBRARY: Readonly<Record<string, readonly string[]>> = {
  Sequelize: ['getQueryInterface', 'getDialect'],
  '@databases': ['addPostCommitStep', 'queryStream'],
};

export const ORM_ADVICE = ' (with an ORM, pass its underlying driver connection)';

/**
 * Returns a query function that always rejects, if `client` is such a client. It does not throw, because a program that
 * only calls `send()` in its own transactions never uses the client.
 */
export function rejectingQueryFor(client: unknown, what: string, wanted: string): (() => Promise<never>) | undefined {
  const [library] =
    Object.entries(METHODS_BY_LIBRARY).find(([, methods]) => methods.every((each) => each in Object(client))) ?? [];
  if (library === undefined) return undefined;
  return () => Promise.reject(invalid(`${what} must come from ${wanted}, not from ${library}${ORM_ADVICE}`));
}
