/** What the decorators record. Each appends to a list, so that several can be applied to one class or method. */
import type { AnyWorkflowContract, QueueWorkOptions, StreamConsumeOptions, WorkflowWorkOptions } from '../../index.ts';
import { invalid } from '../../internal.ts';
import type { CronSchedule, TriggerDecoratorOptions } from './options.ts';
import { requireRootModule } from './root-check.ts';

export type HandlerMetadata =
  | { readonly kind: 'queue'; readonly name: string; readonly options: QueueWorkOptions }
  | {
      readonly kind: 'workflow';
      readonly name: string;
      readonly contract?: AnyWorkflowContract;
      readonly options: WorkflowWorkOptions;
    }
  | { readonly kind: 'trigger'; readonly name: string; readonly options: TriggerDecoratorOptions }
  | { readonly kind: 'cron'; readonly schedule: CronSchedule | ((provider: never) => CronSchedule) }
  | {
      readonly kind: 'consume' | 'consumeBatches';
      readonly name: string;
      readonly group: string;
      readonly options: StreamConsumeOptions;
    };

export type DecoratedMethod = HandlerMetadata & { readonly method: string | symbol };

const KEY = 'quorate:handlers';

export function markClass(type: { readonly prototype: object }, method: string, metadata: HandlerMetadata): void {
  requireRootModule(type.prototype);
  const earlier: DecoratedMethod[] = Reflect.getOwnMetadata(KEY, type) ?? [];
  Reflect.defineMetadata(KEY, [...earlier, { ...metadata, method }], type);
}

/** Records it under the method's name. Metadata on the function is lost if another decorator wraps that. */
export const markMethod =
  (metadata: HandlerMetadata): MethodDecorator =>
  (prototype, method) => {
    if (typeof prototype === 'function')
      throw invalid(`${prototype.name}.${String(method)}() is static, so it cannot be a handler: remove static`);
    const isDisabled = metadata.kind === 'cron' && Object(metadata.schedule).disabled === true;
    if (!isDisabled) requireRootModule(prototype);
    const earlier: DecoratedMethod[] = Reflect.getOwnMetadata(KEY, prototype, method) ?? [];
    Reflect.defineMetadata(KEY, [...earlier, { ...metadata, method }], prototype, method);
  };

/** Returns the handlers of a class, including inherited ones. A method that overrides another has only its own. */
export function decoratedMethodsOf(type: { readonly prototype: object | undefined }): DecoratedMethod[] {
  const found: DecoratedMethod[] = [...(Reflect.getMetadata(KEY, type) ?? [])];
  const seen = new Set<string | symbol>();
  for (let each = type.prototype; each && each !== Object.prototype; each = Object.getPrototypeOf(each))
    for (const method of Reflect.ownKeys(each)) {
      if (!seen.has(method)) found.push(...(Reflect.getOwnMetadata(KEY, each, method) ?? []));
      seen.add(method);
    }
  return found;
}
