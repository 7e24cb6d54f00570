/** Builds NestJS applications on a sandbox. The repository is compiled without decorators, so these apply them. */
import { Module, type ModuleMetadata, type Type } from '@nestjs/common';
import { Test, type TestingModule, type TestingModuleBuilder } from '@nestjs/testing';
import { QuorateModule } from 'quorate/nestjs';
import { sandbox } from 'quorate/testing';
import { onTestFinished } from 'vitest';

export const DAY_MS = 86_400_000;

export function decorate(type: Type, method: string, ...decorators: MethodDecorator[]): void {
  for (const decorator of decorators) {
    const descriptor = Object.getOwnPropertyDescriptor(type.prototype, method)!;
    Object.defineProperty(type.prototype, method, decorator(type.prototype, method, descriptor) ?? descriptor);
  }
}

export function moduleOf(metadata: ModuleMetadata, type: Type = class FeatureModule {}): Type {
  Module(metadata)(type);
  return type;
}

export function openSandbox(): ReturnType<typeof sandbox> {
  const box = sandbox({ now: new Date('2030-01-01T00:00:01Z'), ioMaxMs: 0 });
  onTestFinished(() => box.close());
  return box;
}

/** Starts an application whose root module uses an instance of `box`. */
export async function start(
  box: ReturnType<typeof sandbox>,
  metadata: ModuleMetadata,
  override: (builder: TestingModuleBuilder) => TestingModuleBuilder = (builder) => builder,
): Promise<TestingModule> {
  const imports = [QuorateModule.forRoot({ coordinator: box.instance() }), ...(metadata.imports ?? [])];
  const application = await override(Test.createTestingModule({ ...metadata, imports })).compile();
  return application.init();
}
