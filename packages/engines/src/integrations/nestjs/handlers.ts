/** Starts the decorated handlers of an application, each exactly once. */
import type { ModuleRef, ModulesContainer } from '@nestjs/core';
import type { AnyWorkflowContract, Coordinator, Queue, Stream, Workflow } from '../../index.ts';
import { invalid, isContract, shown } from '../../internal.ts';
import type { CronRegistry } from './cron-registry.ts';
import { getQueueToken, getStreamToken, getWorkflowToken } from './decorators.ts';
import type { DecoratedMethod } from './metadata.ts';
import type { CronSchedule, RegisterContractOptions, RegisterWorkflowOptions } from './options.ts';
import { findHandlerProviders, findRegistered, type HandlerProvider, type Method, moduleTreeOf } from './providers.ts';

interface Plan {
  /** What only one handler may serve, such as `the queue emails`. */
  readonly subject: string;
  start(): unknown;
}

type Registration = RegisterWorkflowOptions | RegisterContractOptions;
type Decorated<Kind> = DecoratedMethod & { readonly kind: Kind };

export class Handlers {
  readonly #shared: Coordinator<unknown>;
  readonly #modules: ModulesContainer;
  readonly #registry: CronRegistry;
  readonly #seen: HandlerProvider[] = [];
  /** Describes the handler of each subject. */
  readonly #owners = new Map<string, string>();
  readonly #workflows = new Map<string, Registration>();
  /** The contract of each injectable workflow that has no function. */
  readonly #contracts = new WeakMap<object, AnyWorkflowContract>();

  constructor(shared: Coordinator<unknown>, modules: ModulesContainer, registry: CronRegistry) {
    this.#shared = shared;
    this.#modules = modules;
    this.#registry = registry;
  }

  /**
   * Starts the handlers that are not running yet. If two conflict, it starts none. Calls must not overlap.
   *
   * @param loaded Limits it to this module and its imports. The application may still contain modules whose lazy load
   * has failed.
   */
  async start(loaded?: ModuleRef): Promise<void> {
    const modules = loaded === undefined ? this.#modules.values() : moduleTreeOf(this.#modules, loaded);
    const isNew = (provider: HandlerProvider): boolean => !this.#seen.some((each) => each.isEquivalent(provider));
    const providers = findHandlerProviders(modules).filter(isNew);
    const owners = new Map(this.#owners);
    const plans: Plan[] = [];
    for (const provider of providers)
      for (const decorated of provider.methods) {
        const plan = await this.#plan(provider, decorated);
        if (plan === undefined) continue;
        const owner = provider.describe(decorated.method);
        if (owners.has(plan.subject)) throw conflict(plan.subject, owners.get(plan.subject)!, owner);
        owners.set(plan.subject, owner);
        plans.push(plan);
      }
    this.#seen.push(...providers);
    for (const [subject, owner] of owners) this.#owners.set(subject, owner);
    for (const plan of plans) await plan.start();
  }

  /** Returns what `@InjectWorkflow()` injects. */
  register(registration: Registration | AnyWorkflowContract): object {
    if (!isContract(registration)) return this.#define(registration);
    const client = this.#shared.workflow(registration);
    this.#contracts.set(client, registration);
    return client;
  }

  /** Creates a workflow whose functions are methods of its processor, which may not exist yet. */
  #define(registration: Registration): Pick<Workflow, 'work'> {
    const {
      contract,
      name = contract!.name,
      before = {},
      ...options
    }: Partial<RegisterWorkflowOptions & RegisterContractOptions> = registration;
    const earlier = this.#workflows.get(name) ?? registration;
    if (versionsOf(earlier) !== versionsOf(registration))
      throw invalid(`the workflow ${name} is registered with different versions: pass the same version and before`);
    this.#workflows.set(name, registration);
    const functions = Object.entries(before).map(([version, method]) => {
      if (typeof method === 'string') return [version, this.#workflowFunction(name, method)];
      throw invalid(`before[${version}] must be the name of a method of the processor, not ${shown(method)}`);
    });
    const run = this.#workflowFunction(name, 'run');
    const all = { ...options, before: Object.fromEntries(functions) };
    return contract ? this.#shared.workflow(contract, run, all) : this.#shared.workflow<unknown>(name, run, all);
  }

  #workflowFunction(name: string, method: string): Method {
    const isProcessor = ({ methods }: HandlerProvider): boolean =>
      methods.some((each) => each.kind === 'workflow' && each.name === name);
    let handler: Method | undefined;
    return (wf, input) => {
      handler ??= findHandlerProviders(this.#modules.values()).find(isProcessor)?.handler(method);
      if (handler === undefined) throw invalid(`the workflow ${name} has no @WorkflowProcessor() in this application`);
      return handler(wf, input);
    };
  }

  async #plan(provider: HandlerProvider, decorated: DecoratedMethod): Promise<Plan | undefined> {
    const handler = provider.handler(decorated.method);
    switch (decorated.kind) {
      case 'cron':
        return this.#planCronJob(provider, decorated, handler);
      case 'workflow':
        return this.#planWorkflow(provider, decorated);
      case 'trigger':
        return this.#planTrigger(provider, decorated, handler);
      case 'queue': {
        const { name, options } = decorated;
        const queue = this.#registered<Queue>(provider, getQueueToken(name)) ?? this.#shared.queue(name);
        return { subject: `the queue ${name}`, start: () => queue.work?.(handler, options) };
      }
      default: {
        const { kind, name, group, options } = decorated;
        const stream = this.#registered<Stream>(provider, getStreamToken(name)) ?? this.#shared.stream(name);
        const subject = `the group ${group} of the stream ${name}`;
        return { subject, start: () => stream[kind]?.(group, handler, options) };
      }
    }
  }

  async #planCronJob(
    provider: HandlerProvider,
    { schedule, method }: Decorated<'cron'>,
    handler: Method,
  ): Promise<Plan | undefined> {
    const given = typeof schedule === 'function' ? schedule((await provider.instanceFor({})) as never) : schedule;
    const { name = `${provider.className}.${String(method)}`, disabled = false, ...options } = checked(given);
    if (typeof disabled !== 'boolean') throw invalid(`disabled must be true or false, not ${shown(disabled)}`);
    if (disabled) return undefined;
    const start = async (): Promise<unknown> =>
      this.#registry.jobs.set(name, await this.#shared.cron(name, options, handler));
    return { subject: `the cron job ${name}`, start };
  }

  #planTrigger(provider: HandlerProvider, { name, options, method }: Decorated<'trigger'>, handler: Method): Plan {
    const { workflow, queue, ...rest } = options ?? {};
    if ((workflow === undefined) === (queue === undefined))
      throw invalid(`the @Trigger() of ${provider.describe(method)} needs either workflow or queue`);
    const stream = this.#registered<Stream>(provider, getStreamToken(name)) ?? this.#shared.stream(name);
    const target =
      workflow === undefined
        ? (this.#registered<Queue>(provider, getQueueToken(queue!)) ?? this.#shared.queue(queue!))
        : (this.#registered<Workflow>(provider, getWorkflowToken(workflow)) ?? this.#shared.admin.workflow(workflow));
    const start = (): unknown => stream.source && target.on?.(stream as Stream, handler as never, rest);
    return { subject: `the group ${rest.group ?? workflow ?? queue} of the stream ${name}`, start };
  }

  #planWorkflow(provider: HandlerProvider, { name, contract, options }: Decorated<'workflow'>): Plan {
    if (!provider.isSingleton)
      throw invalid(
        `${provider.describe('run')} is replayed, so its provider must be a singleton: resolve request-scoped providers inside a step, with ModuleRef`,
      );
    for (const method of Object.values(this.#workflows.get(name)?.before ?? {})) provider.handler(method);
    const injected = this.#registered<Workflow>(provider, getWorkflowToken(name));
    const known = contract ?? (injected && this.#contracts.get(injected));
    const registration = this.#workflows.get(name) ?? (known ? { contract: known } : { name });
    if (contract !== undefined && !('contract' in registration))
      throw invalid(
        `the processor of the workflow ${name} has a contract: register it with { contract }, not { name }`,
      );
    const workflow = injected === undefined || this.#contracts.has(injected) ? this.#define(registration) : injected;
    return { subject: `the workflow ${name}`, start: () => workflow.work?.(options) };
  }

  /** A test may have replaced it with a mock that lacks most methods. Its handler then does not run. */
  #registered<T>({ module }: HandlerProvider, token: string): Partial<T> | undefined {
    return findRegistered(this.#modules, module, token) as Partial<T> | undefined;
  }
}

const versionsOf = ({ version = 1, before = {} }: Registration): string => JSON.stringify([version, before]);

function checked(schedule: CronSchedule): CronSchedule {
  if (typeof schedule === 'object' && schedule !== null && !('then' in schedule)) return schedule;
  throw invalid(`the function of @Cron() must return a schedule such as { cron: '0 3 * * *' }, not ${shown(schedule)}`);
}

const conflict = (subject: string, first: string, second: string): Error =>
  invalid(
    `${subject} has two handlers, ${first} and ${second}: give each its own name, or provide the class in one module and export it`,
  );
