import type { Context } from '../../../runtime/context.ts';
import {
  type StreamReference,
  startTrigger,
  type TriggerFunction,
  type TriggerOptions,
} from '../../queue/producer/triggers.ts';
import type { StreamConsumer } from '../../stream/consuming/stream-consumer.ts';
import type { WorkflowTriggerAction } from '../control/triggers/run-actions.ts';
import { type CheckedSchemas, checkSchemas, type WorkflowSchemas } from '../definition/contract.ts';
import type { WorkflowClientOptions, WorkflowStartOptions } from '../definition/options.ts';
import type { WorkflowSignals } from '../definition/schemas.ts';
import { ANY_VERSION } from '../storage/format/run.ts';
import { WorkflowRuns } from './runs.ts';
import { Workflow } from './workflow.ts';

/** Starts and controls the runs of a workflow without its code. Get it from `shared.workflow(contract)`. */
export class WorkflowClient<I = unknown, R = unknown, Tx = never, S = WorkflowSignals> extends WorkflowRuns<
  I,
  R,
  Tx,
  S
> {
  readonly #declared: Workflow<unknown, void, Tx>;
  readonly #schemas: CheckedSchemas | undefined;

  /** @internal */
  constructor(context: Context<unknown>, name: string, options: WorkflowClientOptions, schemas?: WorkflowSchemas) {
    const checked = schemas && checkSchemas(schemas);
    super(context, name, options.timeoutMs, checked);
    this.#schemas = checked;
    // This `Workflow` is used only to start runs. No worker ever calls its function, so an empty one will do.
    this.#declared = new Workflow(context, name, async () => {}, { ...options, schema: schemas?.schema });
  }

  /**
   * Starts a run, like {@link Workflow.start}. The run uses the version of the workflow that is newest when a worker
   * first claims the run.
   *
   * @example
   * await shared.workflow(orders).start(order.id, order, { tx });
   */
  start(id: string, input: I, options: WorkflowStartOptions<Tx> = {}): Promise<boolean> {
    return this.#declared.startVersion(ANY_VERSION, id, input, options);
  }

  /**
   * Starts a trigger in this process, like {@link Workflow.on}. The runs that it starts use the newest version of the
   * workflow.
   */
  on<E>(
    stream: StreamReference<E>,
    decide: TriggerFunction<E, WorkflowTriggerAction<I, S>>,
    options: TriggerOptions = {},
  ): StreamConsumer {
    const trigger = this.#declared.triggerOf(ANY_VERSION, this.#schemas);
    return startTrigger(trigger, stream, decide as TriggerFunction<E, WorkflowTriggerAction>, options);
  }

  /** @internal */
  startWithin(tx: unknown, id: string, input: I, options: Omit<WorkflowStartOptions, 'tx'>): void {
    this.#declared.startWithin(tx, id, input, options, ANY_VERSION);
  }
}
