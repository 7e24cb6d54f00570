/** Implements `shared.workflow()`, which takes a name or a contract, with or without a function. */
import type { Context } from '../../../runtime/context.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { checkKnown, type Names } from '../../../runtime/validation/arguments.ts';
import type { StoredValue } from '../../../runtime/values/stored.ts';
import { type AnyWorkflowContract, isContract, type WorkflowTypeOf } from '../definition/contract.ts';
import type { WorkflowClientOptions, WorkflowOptions } from '../definition/options.ts';
import type { WorkflowFunction, WorkflowScope } from '../definition/scope.ts';
import { WorkflowClient } from './client.ts';
import { WORKFLOW, WORKFLOW_CLIENT } from './signatures.ts';
import { Workflow } from './workflow.ts';

/**
 * The type of the argument `wf` of a workflow function that implements a contract.
 *
 * @example
 * async function pay(wf: WorkflowScopeOf<typeof orders>) { return wf.receive('payment'); }
 */
export type WorkflowScopeOf<C extends AnyWorkflowContract, Tx = unknown> = WorkflowScope<
  Tx,
  C['~types']['messages'],
  C['~types']['passed']
>;

/** The type of a function that implements a contract. `I` and `R` are its input and result if they have no schema. */
export type WorkflowFunctionOf<C extends AnyWorkflowContract, Tx = never, I = unknown, R = unknown> = WorkflowFunction<
  WorkflowTypeOf<C, 'input', I>,
  WorkflowTypeOf<C, 'returned', R>,
  Tx,
  C['~types']['messages'],
  WorkflowTypeOf<C, 'passed', NoInfer<I>>
>;

/** What `shared.workflow(contract)` returns. */
export type WorkflowClientOf<C extends AnyWorkflowContract, Tx = never> = WorkflowClient<
  C['~types']['passed'],
  C['~types']['result'],
  Tx,
  C['~types']['messages']
>;

/** What `shared.workflow(contract, run)` returns. `I` and `R` are the input and result if they have no schema. */
export type WorkflowOf<C extends AnyWorkflowContract, Tx = never, I = unknown, R = unknown> = Workflow<
  WorkflowTypeOf<C, 'passed', I>,
  WorkflowTypeOf<C, 'result', StoredValue<R>>,
  Tx,
  C['~types']['messages']
>;

/** Options of `shared.workflow(contract, run)`. The schemas are those of the contract. */
export type WorkflowOptionsOf<C extends AnyWorkflowContract, Tx = never, I = unknown> = Omit<
  WorkflowOptions<Tx, C['~types']['messages'], WorkflowTypeOf<C, 'passed', I>, WorkflowTypeOf<C, 'input', I>>,
  'schema' | 'signals'
>;

const CLIENT_OPTIONS: Names<WorkflowClientOptions> = { shards: true, timeoutMs: true };

export function openWorkflow(
  context: Context<unknown>,
  named: string | AnyWorkflowContract,
  second: unknown,
  options?: object,
): unknown {
  const run = second as WorkflowFunction<never>;
  if (!isContract(named)) return WORKFLOW.expose(new Workflow(context, named, run, options));
  const { name, ...schemas } = named;
  if (typeof second !== 'function' && options === undefined) {
    const own = (second ?? {}) as WorkflowClientOptions;
    checkKnown('the options of a workflow without a function', own, CLIENT_OPTIONS);
    return WORKFLOW_CLIENT.expose(new WorkflowClient(context, name, own, schemas));
  }
  const { schema, signals, ...others }: WorkflowOptions = options ?? {};
  if (schema !== undefined || signals !== undefined)
    throw invalid(`workflow ${name} has a contract: pass schema and signals to defineWorkflow()`);
  return WORKFLOW.expose(new Workflow(context, name, run, { ...others, ...schemas }));
}
