/** Makes an application fail at startup if it has decorated handlers, but no `QuorateModule.forRoot()` to run them. */
import { Inject } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { invalid } from '../../internal.ts';

/** The token of the root module's options, which no other module provides. */
export const OPTIONS_TOKEN = 'QuorateModuleOptions';

const MODULES = Symbol('quorate.modules');

/**
 * Has Nest pass its modules to each instance that it creates. Without the root module, that instance gets a startup hook
 * that throws. A unit test that only compiles its module, or constructs the class itself, calls no such hook.
 */
export function requireRootModule(prototype: object): void {
  if (MODULES in prototype) return;
  Inject(ModulesContainer)(prototype, MODULES);
  Object.defineProperty(prototype, MODULES, {
    set(this: object, modules: unknown) {
      // A library for automatic mocks passes something else.
      if (!(modules instanceof ModulesContainer)) return;
      if (modules.values().some(({ providers }) => providers.has(OPTIONS_TOKEN))) return;
      const onApplicationBootstrap = (): never => {
        throw invalid(
          `${this.constructor.name} has handlers that would never run: import QuorateModule.forRoot() in the root module, with runHandlers: false if this process must not run them`,
        );
      };
      Object.defineProperty(this, 'onApplicationBootstrap', { value: onApplicationBootstrap, configurable: true });
    },
  });
}
