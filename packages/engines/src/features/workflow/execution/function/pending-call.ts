/** A call of a workflow function that has not ended. It tells the kernel how the function uses the call's promise. */
import type { WorkflowCall, WorkflowCallId, WorkflowReplay } from '@quorate/patterns/workflow';
import type { Origin } from '../promises/promise-link.ts';
import type { Branch, BranchCall, CallArguments } from './workflow-scope.ts';

/** What the driver needs to perform a call, and to compensate it. */
export interface Task extends CallArguments {
  readonly type: WorkflowCall['type'];
  /**
   * Calls `run` in the async context in which the workflow function made this call. Set only if the call has `work` or
   * `compensate`.
   */
  readonly inContext: ((run: () => void) => void) | undefined;
}

type Kernel = Pick<WorkflowReplay, 'setAwaited' | 'used' | 'cancel'>;

export class PendingCall implements BranchCall, Origin {
  readonly id: WorkflowCallId;
  readonly task: Task;
  readonly branch: Branch | undefined;
  readonly outcome: PromiseWithResolvers<unknown> = Promise.withResolvers();
  /** False while the function does not wait for the call, because the call or its branch has lost a race. */
  isAwaited = true;
  isCancelled: boolean;
  readonly #kernel: Kernel;
  #isPromiseAwaited = true;

  constructor(kernel: Kernel, id: WorkflowCallId, task: Task, branch: Branch | undefined) {
    this.#kernel = kernel;
    this.id = id;
    this.task = task;
    this.branch = branch;
    this.isCancelled = branch?.isCancelled === true;
  }

  setAwaited(isAwaited: boolean): void {
    this.#isPromiseAwaited = isAwaited;
    this.review();
  }

  used(hasCallback: boolean): void {
    this.#kernel.used(this.id, hasCallback);
  }

  cancel(): void {
    this.isCancelled = true;
    this.#kernel.cancel(this.id);
  }

  review(): void {
    this.isAwaited = this.#isPromiseAwaited && this.branch?.isAwaited !== false;
    this.#kernel.setAwaited(this.id, this.isAwaited);
  }

  stop(): void {
    if (this.task.isCleanup) this.review();
    else this.cancel();
  }
}
