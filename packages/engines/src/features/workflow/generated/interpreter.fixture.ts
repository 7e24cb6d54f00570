/** Turns a program into a real workflow, which logs what it sees. */
import type { Env } from '@quorate/env';
import { SagaRefusal } from '@quorate/patterns/transactions';
import type { Coordinator } from '../../../coordinator.ts';
import { sleep, sleepUnlessAborted } from '../../../runtime/async/time.ts';
import type { RateLimiter } from '../../rate-limit/rate-limiter.ts';
import type { Stream } from '../../stream/stream.ts';
import type { Workflow } from '../api/workflow.ts';
import type {
  WorkflowAttempt,
  WorkflowReceiveOptions,
  WorkflowRequest,
  WorkflowScope,
  WorkflowUndo,
} from '../definition/scope.ts';
import {
  ALL_REJECTED,
  CANCELLED,
  CallIds,
  type Execution,
  generationId,
  NOISE,
  ROOT_ID,
  type RunLog,
  replyTo,
  showValue,
  type TraceLine,
  WORKFLOW,
} from './observation.fixture.ts';
import type { Answer, Block, Call, Combinator, Expression, Reminder, Statement, Step, Try } from './program.fixture.ts';

/** The input of a run is the name of its body. */
export type GeneratedWorkflow = Workflow<string, string>;

/** The process in which the workflow is defined. */
export interface Host {
  readonly env: Env;
  readonly worker: number;
  readonly quota: RateLimiter;
  /** As in the program, with the stream of those events. */
  readonly events: { readonly name: string; readonly stream: Stream<string> } | undefined;
  /** The bodies of the runs that have been started, by name. */
  readonly bodies: Map<string, Block>;
  logOf(runId: string): RunLog;
  /** Whether the cause of the failures has been fixed, for a redrive. */
  isRepaired(): boolean;
  nowMs(): number;
}

/** How long a callback takes to end after its signal has aborted. */
const ABORT_MS = 30;
const COMPENSATION_MS = 20;

export const showError = ({ name, message }: Pick<Error, 'name' | 'message'>): string =>
  name === CANCELLED || name === ALL_REJECTED ? name : message;

/** Whether the worker replays the journal from before a redrive, which is not part of the new history. */
function replaysFailedRun(): boolean {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 30;
  const { stack } = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  return stack!.includes('FunctionHost.replay');
}

/** One run of the function, from the top. */
class Interpreter {
  readonly #host: Host;
  readonly #workflow: GeneratedWorkflow;
  readonly #log: RunLog;
  readonly #lines: TraceLine[] = [];
  readonly #ids = new CallIds();

  constructor(host: Host, workflow: GeneratedWorkflow, runId: string) {
    this.#host = host;
    this.#workflow = workflow;
    this.#log = host.logOf(runId);
    if (!host.isRepaired() || !replaysFailedRun()) this.#log.traces.push({ worker: host.worker, lines: this.#lines });
  }

  async block(wf: WorkflowScope, body: Block): Promise<unknown> {
    let value: unknown;
    for (const node of body) value = await this.#statement(wf, node);
    return value;
  }

  async #statement(wf: WorkflowScope, node: Statement): Promise<unknown> {
    switch (node.kind) {
      case 'throw':
        throw new Error(node.message);
      case 'loop':
        return this.block(wf, Array.from({ length: node.times }, () => node.body).flat());
      case 'if':
        return this.block(wf, (await this.#statement(wf, node.condition)) ? node.body : node.otherwise);
      case 'try':
        return this.#try(wf, node);
      case 'remind':
        return this.#remind(wf, node);
      case 'answer':
        return this.#answer(wf, node);
      default:
        return this.#await('name' in node ? node.name : node.kind, this.#expression(wf, node));
    }
  }

  async #try(wf: WorkflowScope, { body, handler, rethrows, finalizer }: Try): Promise<unknown> {
    try {
      return await this.block(wf, body);
    } catch (error) {
      if (handler === undefined) throw error;
      const value = await this.block(wf, handler);
      if (rethrows) throw error;
      return value;
    } finally {
      if (finalizer !== undefined) await this.block(wf, finalizer);
    }
  }

  async #remind(wf: WorkflowScope, node: Reminder): Promise<unknown> {
    const reply = this.#call(wf, node.receive);
    for (let round = 0; round < node.times; round++) {
      if (await this.#await('reminder', Promise.race([reply, this.#call(wf, node.sleep)]))) break;
      await this.block(wf, node.body);
    }
    return this.#await('reply', reply);
  }

  async #answer(wf: WorkflowScope, { request: node, body }: Answer): Promise<unknown> {
    const { name, cleanup, timeoutMs } = node;
    let request: WorkflowRequest<string, string> | undefined;
    this.#trace(`calls ${this.#ids.next(node)}`);
    const received = wf.request<string, string>(name, { cleanup, timeoutMs }).then((each) => {
      request = each;
      return each?.value;
    });
    await this.#await(name, received);
    if (request === undefined) return undefined;
    await this.block(wf, body);
    this.#trace(`calls ${this.#ids.next(node)}`);
    return this.#await('answer', request.reply(replyTo(request.value)));
  }

  /** Only what the program awaits is traced. A listener on a member of a race would keep it from losing. */
  async #await(label: string, promise: Promise<unknown>): Promise<unknown> {
    try {
      const value = await promise;
      this.#trace(`${label} returns ${showValue(value)}`);
      return value;
    } catch (error) {
      this.#trace(`${label} throws ${showError(error as Error)}`);
      throw error;
    }
  }

  #expression(wf: WorkflowScope, node: Expression): Promise<unknown> {
    return 'members' in node ? this.#combinator(wf, node) : this.#call(wf, node);
  }

  #combinator(wf: WorkflowScope, { kind, members }: Combinator): Promise<unknown> {
    if (kind === 'wf.race')
      return wf.race(
        members.map((each) =>
          each.kind === 'function' ? (own: WorkflowScope) => this.block(own, each.body) : this.#expression(wf, each),
        ),
      );
    const promises = members.map((each) =>
      each.kind === 'function' ? this.block(wf, each.body) : this.#expression(wf, each),
    );
    if (kind === 'Promise.all') return Promise.all(promises);
    if (kind === 'Promise.any') return Promise.any(promises);
    if (kind === 'Promise.race') return Promise.race(promises);
    return new Promise((resolve, reject) => {
      for (const each of promises)
        if (kind === 'firstOf') each.then(resolve, reject);
        else
          each.then(
            (value) => resolve(value),
            (error) => reject(error),
          );
    });
  }

  #call(wf: WorkflowScope, node: Call): Promise<unknown> {
    const id = this.#ids.next(node);
    const { name, cleanup } = node;
    const compensate =
      'compensates' in node && node.compensates ? (undo: WorkflowUndo) => this.#compensate(id, undo) : undefined;
    this.#trace(`calls ${id}`);
    switch (node.kind) {
      case 'step': {
        const options = { cleanup, compensate, attemptsMax: node.attemptsMax, retryDelayMs: () => node.retryDelayMs };
        const limits = {
          ...(node.limits?.includes('permit') && { concurrencyKey: 'tenant' }),
          ...(node.limits?.includes('quota') && { rateLimit: this.#host.quota }),
        };
        return wf.step(name, (attempt) => this.#execute(id, node, attempt), { ...options, ...limits });
      }
      case 'sleep':
        return wf.sleep(name, node.ms, { cleanup });
      case 'receive':
        return this.#receive(wf, name, { cleanup, timeoutMs: node.timeoutMs });
      case 'child':
        this.#host.bodies.set(name, node.body);
        return wf.child(name, this.#workflow, name, { cleanup, compensate });
    }
  }

  #receive(wf: WorkflowScope, name: string, options: WorkflowReceiveOptions): Promise<unknown> {
    const { events } = this.#host;
    if (name !== events?.name) return wf.receive(name, options);
    return wf.waitFor(name, events.stream, { ...options, key: wf.id, when: ({ body }) => body !== NOISE });
  }

  async #execute(id: string, step: Step, { key, attempt, signal }: WorkflowAttempt): Promise<string> {
    const { env, worker, nowMs } = this.#host;
    const earlier = this.#log.executions.get(id) ?? [];
    const isRepaired = this.#host.isRepaired();
    const token = `${id}.${isRepaired ? 'r' : ''}${earlier.length + 1}`;
    const execution: Execution = { token, key, attempt, worker, limits: step.limits, startMs: nowMs() };
    this.#log.executions.set(id, [...earlier, execution]);
    await sleepUnlessAborted(env, step.durationMs, step.ignoresAbort ? undefined : signal);
    const isAborted = signal.aborted && !step.ignoresAbort;
    if (isAborted) await sleep(env, ABORT_MS);
    // Some steps fail again, so that a redriven run is compensated too.
    const ending = isRepaired && step.durationMs % 4 > 0 ? 'succeeds' : step.ending;
    const planned = attempt <= step.failures ? 'throws' : ending;
    execution.ending = isAborted ? 'aborts' : planned;
    execution.endMs = nowMs();
    if (execution.ending === 'succeeds') return token;
    if (execution.ending === 'refuses') throw new SagaRefusal(token);
    throw Object.assign(new Error(token), { retryable: execution.ending !== 'fails' });
  }

  async #compensate(call: string, { undoes, result }: WorkflowUndo): Promise<void> {
    this.#log.compensations.push({ call, undoes, result });
    await sleep(this.#host.env, COMPENSATION_MS);
  }

  #trace(text: string): void {
    this.#lines.push({ text, atMs: this.#host.nowMs() });
  }
}

/** Children are runs of the same workflow, so that one worker is enough. */
export function define(shared: Coordinator, host: Host): GeneratedWorkflow {
  const workflow: GeneratedWorkflow = shared.workflow(WORKFLOW, async (wf, name: string) => {
    const isRoot = wf.id === ROOT_ID;
    const value = await new Interpreter(host, workflow, isRoot ? name : wf.id).block(wf, host.bodies.get(name)!);
    const next = generationId(Number(name.split('#')[1] ?? 0) + 1);
    return isRoot && host.bodies.has(next) ? wf.restart(next) : showValue(value);
  });
  return workflow;
}
