/** Finds the decorated providers of an application, and their instances. */
import { ContextIdFactory, ModuleRef, type ModulesContainer } from '@nestjs/core';
import { invalid } from '../../internal.ts';
import { type DecoratedMethod, decoratedMethodsOf } from './metadata.ts';

export type Module = NonNullable<ReturnType<ModulesContainer['get']>>;
type Wrapper = NonNullable<ReturnType<Module['providers']['get']>>;
type Instance = Record<string | symbol, unknown>;

// biome-ignore lint/suspicious/noExplicitAny: the handler of any feature
export type Method = (...parameters: any[]) => any;

const isSingleton = (wrapper: Wrapper): boolean => wrapper.isDependencyTreeStatic() && !wrapper.isTransient;

/** A provider or controller that has handlers. */
export class HandlerProvider {
  readonly className: string;
  readonly methods: readonly DecoratedMethod[];
  readonly module: Module;
  readonly #wrapper: Wrapper;
  readonly #prototype: Instance;

  constructor(module: Module, wrapper: Wrapper, type: ClassOf, methods: readonly DecoratedMethod[]) {
    this.className = type.name;
    this.methods = methods;
    this.module = module;
    this.#wrapper = wrapper;
    this.#prototype = type.prototype;
  }

  get isSingleton(): boolean {
    return isSingleton(this.#wrapper);
  }

  /** Names a method in an error message. */
  describe(method: string | symbol): string {
    const { token } = this.#wrapper;
    const provider = typeof token === 'function' ? '' : ` of the provider ${String(token)}`;
    return `${this.className}.${String(method)}()${provider} in ${this.module.name}`;
  }

  /** Returns the singleton, or else an instance in a new scope whose `REQUEST` is `request`. */
  async instanceFor(request: unknown): Promise<Instance> {
    if (this.isSingleton) return this.#wrapper.instance as Instance;
    const moduleRef = this.module.getProviderByKey<ModuleRef>(ModuleRef).instance;
    const contextId = ContextIdFactory.create();
    moduleRef.registerRequestByContextId(request, contextId);
    return moduleRef.resolve(this.#wrapper.token, contextId, { strict: true });
  }

  /** Returns a function that calls a method. Unless the provider is a singleton, each call has its own scope. */
  handler(method: string | symbol): Method {
    const call = (instance: Instance, parameters: unknown[]): unknown => (instance[method] as Method)(...parameters);
    if (!this.isSingleton) {
      this.#expect(this.#prototype, method);
      return async (...parameters) => call(await this.instanceFor(parameters[0]), parameters);
    }
    const instance = this.#expect(this.#wrapper.instance as Instance, method);
    return (...parameters) => call(instance, parameters);
  }

  /** Whether both do the same: one instance under two tokens, or a class that two modules list with equal inputs. */
  isEquivalent(other: HandlerProvider): boolean {
    const ours = this.#identity();
    const theirs = other.#identity();
    if (ours.length === theirs.length && ours.every((part, index) => part === theirs[index])) return true;
    return this.isSingleton && this.#wrapper.instance === other.#wrapper.instance;
  }

  #identity(): unknown[] {
    const wrapper = this.#wrapper;
    if (wrapper.isNotMetatype || wrapper.inject) return [wrapper];
    const properties = (wrapper.getPropertiesMetadata() ?? []).map((each) => each.wrapper);
    const injected = [...(wrapper.getCtorMetadata() ?? []), ...properties];
    return [wrapper.metatype, ...injected.map((each) => (each?.isDependencyTreeStatic() ? each.instance : each))];
  }

  #expect(instance: Instance, method: string | symbol): Instance {
    if (typeof instance[method] === 'function') return instance;
    throw invalid(`${this.describe(method)} is missing: define it as a method`);
  }
}

interface ClassOf {
  readonly name: string;
  readonly prototype: Instance;
}

/** A factory with a scope has no instance yet, so only its token can tell the class. */
function classOf(wrapper: Wrapper): unknown {
  return (wrapper.instance as object | undefined)?.constructor ?? (isSingleton(wrapper) ? undefined : wrapper.token);
}

/** Returns the providers and controllers that have handlers, without duplicates. */
export function findHandlerProviders(modules: Iterable<Module>): HandlerProvider[] {
  const found: HandlerProvider[] = [];
  for (const module of modules)
    for (const wrapper of [...module.providers.values(), ...module.controllers.values()] as Wrapper[]) {
      const type = wrapper.isAlias ? undefined : classOf(wrapper);
      const methods = typeof type === 'function' ? decoratedMethodsOf(type) : [];
      if (methods.length === 0) continue;
      const provider = new HandlerProvider(module, wrapper, type as ClassOf, methods);
      if (!found.some((earlier) => earlier.isEquivalent(provider))) found.push(provider);
    }
  return found;
}

/** Returns the module of a reference, and all that it imports directly or indirectly. */
export function moduleTreeOf(modules: ModulesContainer, reference: ModuleRef): Set<Module> {
  const tree = new Set([...modules.values()].filter((each) => each.providers.get(ModuleRef)?.instance === reference));
  for (const module of tree) for (const imported of module.imports) tree.add(imported);
  return tree;
}

/** Returns the value of a token, preferably from the imports of `module`. Undefined if no module provides it. */
export function findRegistered(modules: ModulesContainer, module: Module, token: string): unknown {
  const host = [module, ...module.imports, ...modules.values()].find(({ providers }) => providers.has(token));
  return host?.providers.get(token)?.instance;
}
