/** The contract of a workflow: its name and its schemas, without its code. */
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkKnown, checkName, type Names } from '../../../runtime/validation/arguments.ts';
import type { StoredValue } from '../../../runtime/values/stored.ts';
import { checkSchema, type QueueSchema } from '../../queue-jobs/schema.ts';
import type { OUTPUT, WorkflowRequestSchemas, WorkflowRequests, WorkflowSignals } from './schemas.ts';

/** The longest name of a workflow. It leaves room for the prefixes in the names of the workflow's queues. */
const NAME_MAX_LENGTH = 100;

/** Options of {@link defineWorkflow}. Each schema is a Standard Schema, such as one of Zod, Valibot or ArkType. */
export interface WorkflowSchemas {
  /** The schema of the input. `start()` rejects an invalid input, and the function gets the schema's output. */
  readonly schema?: QueueSchema | undefined;
  /** The schema of the function's result. A run whose result does not match becomes stuck. */
  readonly result?: QueueSchema | undefined;
  /** A schema for each signal, by name. If set, names that are neither here nor in `requests` are refused. */
  readonly signals?: WorkflowSignals | undefined;
  /**
   * The schemas of each request's value and reply, by name. A name in `signals` can also be used for a request, but
   * then the reply is not checked.
   */
  readonly requests?: WorkflowRequests | undefined;
  /** The schema of the values that steps pass to `emit()`. An invalid value fails the step without a retry. */
  readonly output?: QueueSchema | undefined;
}

/**
 * The name and the schemas of a workflow, from {@link defineWorkflow}. `In` is the type of the input that a caller
 * passes, and `I` is its type after schema validation. `Returned` is the type of the result that the function returns,
 * and `R` is its type after validation. `S` describes the workflow's signals, requests and output.
 */
export interface WorkflowContract<In = unknown, R = unknown, S = WorkflowSignals, I = In, Returned = R>
  extends WorkflowSchemas {
  /** The name of the workflow. */
  readonly name: string;
  /** Carries the contract's types, so that TypeScript can infer them. It does not exist at run time. */
  readonly '~types': {
    readonly passed: In;
    readonly input: I;
    readonly returned: Returned;
    readonly result: R;
    readonly messages: S;
  };
}

/** A contract of any workflow. */
export type AnyWorkflowContract = WorkflowContract<unknown, unknown, unknown>;

/** The type of one `Part` of a contract, or `Otherwise` if the contract has no schema for that part. */
export type WorkflowTypeOf<
  C extends AnyWorkflowContract,
  Part extends keyof C['~types'],
  Otherwise = unknown,
> = unknown extends C['~types'][Part] ? Otherwise : C['~types'][Part];

type None = Record<never, never>;

/**
 * Combines the schemas of a workflow's signals, requests and output into one type, the `S` of `WorkflowContract`. If
 * the workflow declares neither signals nor requests, the type accepts every signal name.
 */
type MessagesOf<Signals, Requests, Output> = ([keyof Signals | keyof Requests] extends [never]
  ? WorkflowSignals
  : Signals & Requests) &
  ([Output] extends [undefined] ? unknown : { readonly [OUTPUT]: Output });

const SCHEMAS: Names<WorkflowSchemas> = { schema: true, result: true, signals: true, requests: true, output: true };
/** Marks an object as a contract. With `Symbol.for`, another copy of this package recognises the mark too. */
const IS_CONTRACT = Symbol.for('quorate.workflow-contract');

/**
 * Defines the contract of a workflow. A process that has only the contract can start, signal and inspect runs, with
 * types and validation. `defineWorkflow` itself does no I/O, and needs no coordinator.
 *
 * @example
 * export const orders = defineWorkflow('orders', { schema: Order, signals: { payment: Payment } });
 *
 * await shared.workflow(orders).start(order.id, order); // in a web process
 * shared.workflow(orders, run).work(); // in a worker
 */
export function defineWorkflow<
  In = unknown,
  R = unknown,
  I = In,
  Returned = R,
  Signals extends WorkflowSignals = None,
  Requests extends WorkflowRequests = None,
  Output extends QueueSchema | undefined = undefined,
>(
  name: string,
  options: {
    readonly schema?: QueueSchema<In, I> | undefined;
    readonly result?: QueueSchema<Returned, R> | undefined;
    readonly signals?: Signals | undefined;
    readonly requests?: Requests | undefined;
    readonly output?: Output;
  } = {},
): NoInfer<WorkflowContract<In, StoredValue<R>, MessagesOf<Signals, Requests, Output>, I, Returned>> {
  checkKnown('the options of defineWorkflow()', options, SCHEMAS);
  checkSchemas(options);
  return Object.freeze({ ...options, name: checkWorkflowName(name), [IS_CONTRACT]: true }) as never;
}

export const isContract = (value: unknown): value is AnyWorkflowContract => IS_CONTRACT in Object(value);

export function checkWorkflowName(name: string): string {
  if (checkName(name) !== '' && name.length <= NAME_MAX_LENGTH && !name.includes('/')) return name;
  throw invalid(`the name of a workflow must have 1 to ${NAME_MAX_LENGTH} characters and no "/", not ${shown(name)}`);
}

/** The validated schemas of a workflow. */
export interface CheckedSchemas {
  readonly schema: QueueSchema | undefined;
  readonly result: QueueSchema | undefined;
  /** The schemas of the values of both signals and requests, by name. Undefined if any name is allowed. */
  readonly signals: ReadonlyMap<string, QueueSchema> | undefined;
  readonly replies: ReadonlyMap<string, QueueSchema>;
  readonly output: QueueSchema | undefined;
}

export function checkSchemas({ schema, result, signals, requests, output }: WorkflowSchemas): CheckedSchemas {
  const values = new Map(entriesOf('signals', signals).map(([name, each]) => [name, checkSchema(each)]));
  const replies = new Map<string, QueueSchema>();
  for (const [name, request] of entriesOf<WorkflowRequestSchemas>('requests', requests)) {
    if (values.has(name)) throw invalid(`${shown(name)} is in both signals and requests: keep it only in requests`);
    if (request?.value === undefined || request.reply === undefined)
      throw invalid(`the request ${shown(name)} needs the schemas { value, reply }, not ${shown(request)}`);
    checkKnown(`the request ${shown(name)}`, request, { value: true, reply: true });
    values.set(name, checkSchema(request.value));
    replies.set(name, checkSchema(request.reply));
  }
  const optional = (each: QueueSchema | undefined) => (each === undefined ? undefined : checkSchema(each));
  return {
    schema: optional(schema),
    result: optional(result),
    signals: signals === undefined && replies.size === 0 ? undefined : values,
    replies,
    output: optional(output),
  };
}

function entriesOf<T>(what: string, byName: Readonly<Record<string, T>> = {}): [string, T][] {
  if (typeof byName !== 'object' || byName === null || Array.isArray(byName) || byName instanceof Map)
    throw invalid(`${what} must be an object with a schema for each name, not ${shown(byName)}`);
  return Object.entries(byName).map(([name, each]) => [checkName(name, 'the name of a signal'), each]);
}
