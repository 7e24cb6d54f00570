/** Validates the input of a workflow and its signals, with Standard Schemas. */
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkName } from '../../runtime/validation/arguments.ts';
import type { StoredValue } from '../../runtime/values/stored.ts';
import { checkSchema, type QueueSchema } from '../queue/schema.ts';

/** The signals and requests of a workflow: a Standard Schema for each name. */
export type WorkflowSignals = Readonly<Record<string, QueueSchema>>;

type TypesOf<Schema> = Schema extends QueueSchema<infer In, infer Out> ? { input: In; output: Out } : never;

/** What the sender of a signal passes. */
export type WorkflowSignalInput<S, Name extends keyof S> = TypesOf<S[Name]>['input'];

/** What the workflow receives: `T` if the caller names it, and otherwise the output of the signal's schema. */
export type WorkflowSignalValue<S, Name extends keyof S, T> = StoredValue<
  unknown extends T ? (string extends keyof S ? T : TypesOf<S[Name]>['output']) : T
>;

/** The arguments of a sender after the name. The value may be left out if its default, `true`, is valid. */
export type WorkflowSignalArguments<Value, Options> = true extends Value
  ? [value?: Value, options?: Options]
  : [value: Value, options?: Options];

export function checkSignals(signals: WorkflowSignals): ReadonlyMap<string, QueueSchema> {
  if (typeof signals !== 'object' || signals === null || Array.isArray(signals) || signals instanceof Map)
    throw invalid(`signals must be an object with a schema for each name, not ${shown(signals)}`);
  return new Map(
    Object.entries(signals).map(([name, schema]) => [checkName(name, 'the name of a signal'), checkSchema(schema)]),
  );
}

/** Returns undefined if the workflow declares no signals, and throws if it declares only others. */
export function schemaOf(signals: ReadonlyMap<string, QueueSchema> | undefined, name: string): QueueSchema | undefined {
  if (signals === undefined || signals.has(name)) return signals?.get(name);
  throw invalid(`the workflow has no signal ${shown(name)}: use one of ${[...signals.keys()].map(shown).join(', ')}`);
}
