import type { Coordinator } from '../coordinator.ts';
import type { OnceOptions } from '../features/once/once.ts';
import type { QueueOptions } from '../features/queue/options.ts';
import type { Queue } from '../features/queue/queue.ts';
import type { SagaOptions, Sagas } from '../features/saga/sagas.ts';
import type { Step } from '../features/saga/steps.ts';
import type { StreamOptions } from '../features/stream/options.ts';
import type { Stream } from '../features/stream/stream.ts';
import type {
  WorkflowClientOf,
  WorkflowFunctionOf,
  WorkflowOf,
  WorkflowOptionsOf,
} from '../features/workflow/api/open.ts';
import type { Workflow } from '../features/workflow/api/workflow.ts';
import type { AnyWorkflowContract } from '../features/workflow/definition/contract.ts';
import type { WorkflowClientOptions, WorkflowOptions } from '../features/workflow/definition/options.ts';
import type { WorkflowSignals } from '../features/workflow/definition/schemas.ts';
import type { WorkflowFunction } from '../features/workflow/definition/scope.ts';
import type { StoredInput, StoredValue } from '../runtime/values/stored.ts';

/**
 * A coordinator whose callbacks receive the driver's own transaction type, `Own`, so that they can pass it to your
 * existing functions. Transactions that you pass in only need to match `Tx`.
 */
export interface TypedCoordinator<Tx, Own extends Tx> extends Coordinator<Tx> {
  /** See {@link Coordinator.once}. */
  once<T>(key: string, fn: (tx: Own) => T | Promise<T>, options?: OnceOptions<Tx>): Promise<StoredValue<T>>;
  /** See {@link Coordinator.transaction}. */
  transaction<T>(work: (tx: Own) => T | Promise<T>): Promise<T>;
  /** See {@link Coordinator.queue}. */
  queue<D = unknown, R = unknown, In = D>(name: string, options?: QueueOptions<In, D, R>): Queue<D, R, Tx, Own, In>;
  /** See {@link Coordinator.stream}. */
  stream<E = unknown, In = E>(name: string, options?: StreamOptions<In, E>): Stream<E, Tx, Own, In>;
  /** See {@link Coordinator.workflow}. */
  workflow<C extends AnyWorkflowContract>(contract: C, options?: WorkflowClientOptions): WorkflowClientOf<C, Tx>;
  /** See {@link Coordinator.workflow}. */
  workflow<C extends AnyWorkflowContract, I = unknown, R = unknown>(
    contract: C,
    run: WorkflowFunctionOf<NoInfer<C>, Own, I, R>,
    options?: NoInfer<WorkflowOptionsOf<C, Own, I>>,
  ): WorkflowOf<C, Tx, I, R>;
  /** See {@link Coordinator.workflow}. */
  workflow<I = void, R = unknown, S extends WorkflowSignals = WorkflowSignals, In = I>(
    name: string,
    run: WorkflowFunction<I, R, Own, NoInfer<S>, NoInfer<In>> & NoInfer<StoredInput<I>>,
    options?: WorkflowOptions<Own, S, In, I>,
  ): Workflow<In, StoredValue<R>, Tx, S>;
  /** See {@link Coordinator.sagas}. */
  sagas<I = unknown, R = unknown>(
    name: string,
    steps: readonly Step<Own, I, NoInfer<R>>[],
    options?: SagaOptions<Own, I, NoInfer<R>>,
  ): Sagas<Tx, I, R>;
}
