/** Clients that have a `query`, but none that takes our statements. What they throw would pass for an outage. */
import { invalid } from '../../runtime/errors/engine-error.ts';

const BY_METHODS: Readonly<Record<string, readonly string[]>> = {
  Sequelize: ['getQueryInterface', 'getDialect'],
  '@databases': ['addPostCommitStep', 'queryStream'],
};

export const OF_AN_ORM = ' (with an ORM, pass its underlying driver connection)';

/** Its query, if it is one. Not refused at once: a program that only sends within its own transactions never asks it. */
export function refusalOf(client: unknown, what: string, wanted: string): (() => Promise<never>) | undefined {
  const [name] =
    Object.entries(BY_METHODS).find(([, methods]) => methods.every((each) => each in Object(client))) ?? [];
  if (name === undefined) return undefined;
  return () => Promise.reject(invalid(`${what} must come from ${wanted}, not from ${name}${OF_AN_ORM}`));
}
