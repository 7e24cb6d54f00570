import { AsyncLocalStorage } from 'node:async_hooks';
import { Injectable, Scope } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import type { FailedWork, WorkContext } from 'quorate/engines';
import { Processor, QuorateModule } from 'quorate/nestjs';
import { expect, test } from 'vitest';
import { openSandbox } from './application.fixture.ts';

test("request-scoped providers are created inside around, and a processor's failure is reported", async () => {
  const box = openSandbox();
  const store = new AsyncLocalStorage<WorkContext>();
  const failures: FailedWork[] = [];
  const coordinator = box.instance({
    context: () => store.getStore(),
    around: ({ context }, next) => store.run(context, next),
    onFailed: (failure) => failures.push(failure),
    onWarning() {},
  });
  class Invoices {
    readonly tenant = store.getStore()?.['tenant'];
    process(): never {
      throw Object.assign(new Error(`${this.tenant} has no address`), { retryable: false });
    }
  }
  Injectable({ scope: Scope.REQUEST })(Invoices);
  Processor('invoices')(Invoices);
  const imports = [QuorateModule.forRoot({ coordinator })];
  await (await Test.createTestingModule({ imports, providers: [Invoices] }).compile()).init();
  await store.run({ tenant: 'ann' }, () => coordinator.queue('invoices').add(1));
  await box.advance(5000);
  expect(failures).toMatchObject([{ context: { tenant: 'ann' }, error: { message: 'ann has no address' } }]);
});
