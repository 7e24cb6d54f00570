/** The types that the schemas of a workflow give to its signals, requests and output. */
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import type { StoredValue } from '../../../runtime/values/stored.ts';
import type { QueueSchema } from '../../queue-jobs/schema.ts';

/** The signals of a workflow: a Standard Schema for each name. */
export type WorkflowSignals = Readonly<Record<string, QueueSchema>>;

/** The Standard Schemas of one request. */
export interface WorkflowRequestSchemas {
  /** The schema of the value that the caller sends. */
  readonly value: QueueSchema;
  /** The schema of the value that the function passes to `reply()`. */
  readonly reply: QueueSchema;
}

/** The requests of a workflow, by name. */
export type WorkflowRequests = Readonly<Record<string, WorkflowRequestSchemas>>;

/**
 * The property key under which a workflow's type parameter `S` holds the schema of the output. The other keys of `S`
 * are the names of signals and requests. This symbol does not exist at run time.
 */
export declare const OUTPUT: unique symbol;

type TypesOf<Schema> =
  Schema extends QueueSchema<infer In, infer Out> ? { input: In; output: Out } : { input: unknown; output: unknown };
type ValueOf<Entry> = TypesOf<Entry extends WorkflowRequestSchemas ? Entry['value'] : Entry>;
type ReplyOf<Entry> = TypesOf<Entry extends WorkflowRequestSchemas ? Entry['reply'] : undefined>;
type ChunkOf<S> = TypesOf<S extends { readonly [OUTPUT]: infer Schema } ? Schema : undefined>;

/** What the sender of a signal passes. */
export type WorkflowSignalInput<S, Name extends keyof S> = ValueOf<S[Name]>['input'];

/** The type of a received signal: the explicit type argument `T`, or else the output type of the signal's schema. */
export type WorkflowSignalValue<S, Name extends keyof S, T> = StoredValue<
  unknown extends T ? (string extends keyof S ? T : ValueOf<S[Name]>['output']) : T
>;

/** What the function passes to `reply()`: the input of the schema, or `Reply` if there is none. */
export type WorkflowReplyInput<S, Name extends keyof S, Reply> = unknown extends ReplyOf<S[Name]>['input']
  ? Reply
  : ReplyOf<S[Name]>['input'];

/** What the caller of a request gets: the output of the schema, or `Reply` if there is none. */
export type WorkflowReplyValue<S, Name extends keyof S, Reply> = S[Name] extends WorkflowRequestSchemas
  ? StoredValue<ReplyOf<S[Name]>['output']>
  : Reply;

/** What a step passes to `emit()`. */
export type WorkflowChunkInput<S> = ChunkOf<S>['input'];

/** What a reader of the output gets. */
export type WorkflowChunkValue<S> = StoredValue<ChunkOf<S>['output']>;

/**
 * Evaluates to `Yes` if either of `Named` and `Declared` is assignable to the other, and otherwise to `never`. `Named`
 * is the caller's explicit type argument, and `Declared` is the type from a schema.
 */
type IfAgrees<Named, Declared, Yes> = unknown extends Declared
  ? Yes
  : [Named] extends [Declared]
    ? Yes
    : [Declared] extends [Named]
      ? Yes
      : never;

/** The names whose schemas agree with the type arguments of `wf.receive()` or `wf.request()`. */
export type WorkflowNameFor<S, T, Reply = unknown> = {
  [Name in keyof S & string]: IfAgrees<T, ValueOf<S[Name]>['output'], IfAgrees<Reply, ReplyOf<S[Name]>['input'], Name>>;
}[keyof S & string];

/**
 * The arguments of `request()` after the id, as a union with one argument list for each request name. The union ties
 * each name to the type of its value. A type parameter for the name would not work, because TypeScript does not infer
 * it once the caller passes an explicit type argument.
 */
export type WorkflowRequestArguments<S, Reply, Options> = {
  [Name in keyof S & string]: IfAgrees<
    Reply,
    ReplyOf<S[Name]>['output'],
    [name: Name, ...rest: WorkflowSignalArguments<WorkflowSignalInput<S, Name>, Options>]
  >;
}[keyof S & string];

/**
 * The arguments of `signal()` and `request()` after the name. The value is optional if its default, `true`, is valid.
 */
export type WorkflowSignalArguments<Value, Options> = true extends Value
  ? [value?: Value, options?: Options]
  : [value: Value, options?: Options];

/** Returns the schema of a signal, or undefined if the workflow declares no signals. Throws for an undeclared name. */
export function schemaOf(signals: ReadonlyMap<string, QueueSchema> | undefined, name: string): QueueSchema | undefined {
  if (signals === undefined || signals.has(name)) return signals?.get(name);
  throw invalid(`the workflow has no signal ${shown(name)}: use one of ${[...signals.keys()].map(shown).join(', ')}`);
}
