/** Validates payloads with a schema of any library that implements Standard Schema, such as Zod, Valibot or ArkType. */
import { reasonOf } from '@quorate/patterns/base';
import { expectSynchronous } from '../../ports/sync-transactions.ts';
import { EngineError, invalid, shown, truncate } from '../../runtime/errors/engine-error.ts';

/** One reason why a {@link QueueSchema} rejects a payload. */
export interface QueueSchemaIssue {
  /** What is wrong. */
  readonly message: string;
  /** Where in the payload it is. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** What a {@link QueueSchema} returns: the validated value, or the issues. */
export type QueueSchemaResult<Out> =
  { readonly value: Out; readonly issues?: undefined } | { readonly issues: readonly QueueSchemaIssue[] };

/** A Standard Schema, version 1, that accepts `In` and returns `Out`. */
export interface QueueSchema<In = unknown, Out = In> {
  /** The interface that all such schemas share. */
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => QueueSchemaResult<Out> | Promise<QueueSchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

export type Owner = 'queue' | 'stream' | 'workflow';

const ISSUES_SHOWN = 5;
const ISSUE_MAX_LENGTH = 200;

export function checkSchema(schema: QueueSchema): QueueSchema {
  const standard = schema?.['~standard'];
  if (standard?.version === 1 && typeof standard.validate === 'function') return schema;
  throw invalid(`schema must be a Standard Schema, such as one of Zod or Valibot, not ${shown(schema)}`);
}

/**
 * Validates `payload`, and returns the schema's output. Rejects if the payload does not match. Pass a payload that has
 * been encoded and decoded again, so that `add()` checks exactly the value that the worker will see.
 */
export async function validated(
  schema: QueueSchema,
  payload: unknown,
  what: string,
  owner: Owner = 'queue',
): Promise<unknown> {
  return validatedEagerly(schema, payload, what, owner);
}

/** Like `validated`, but returns a promise only if the schema does. */
export function validatedEagerly(schema: QueueSchema, payload: unknown, what: string, owner: Owner): unknown {
  const fail = (cause: unknown): never => {
    throw schemaFailure(what, owner, cause);
  };
  let result: ReturnType<QueueSchema['~standard']['validate']>;
  try {
    result = schema['~standard'].validate(payload);
  } catch (cause) {
    return fail(cause);
  }
  if (!('then' in result)) return outputOf(result, what, owner);
  return Promise.resolve(result).then((settled) => outputOf(settled, what, owner), fail);
}

/** Like `validated`, inside a synchronous transaction. Refuses a schema that validates asynchronously. */
export function validateSynchronously(
  schema: QueueSchema,
  payload: unknown,
  what: string,
  owner: Owner = 'queue',
): unknown {
  let result: unknown;
  try {
    result = schema['~standard'].validate(payload);
  } catch (cause) {
    throw schemaFailure(what, owner, cause);
  }
  return outputOf(expectSynchronous(`the ${owner}'s schema`, result, false) as QueueSchemaResult<unknown>, what, owner);
}

/**
 * The error for a schema that has thrown. A schema rejects a value by returning issues, so an exception is not a
 * mismatch. It may come from a service that the schema has called.
 */
function schemaFailure(what: string, owner: Owner, cause: unknown): EngineError {
  const message = `the ${owner}'s schema failed while it checked ${what}: ${reasonOf(cause)}`;
  return new EngineError('refused', message, { reason: 'schema-failed', cause });
}

function outputOf(result: QueueSchemaResult<unknown>, what: string, owner: Owner): unknown {
  if (result.issues === undefined) return result.value;
  const { issues } = result;
  const texts = issues.slice(0, ISSUES_SHOWN).map(describe);
  if (issues.length > ISSUES_SHOWN) texts.push(`and ${issues.length - ISSUES_SHOWN} more`);
  const message = `${what} does not match the ${owner}'s schema: ${texts.join('; ')}`;
  throw new EngineError('invalid-argument', message, { reason: 'schema-mismatch', cause: issues });
}

function describe({ message, path = [] }: QueueSchemaIssue): string {
  const place = Array.from(path, (part) => String(typeof part === 'object' ? part.key : part)).join('.');
  return truncate(place === '' ? message : `${place}: ${message}`, ISSUE_MAX_LENGTH);
}
