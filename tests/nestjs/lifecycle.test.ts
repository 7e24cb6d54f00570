import { setTimeout as sleep } from 'node:timers/promises';
import { Global, type Type } from '@nestjs/common';
import { LazyModuleLoader, NestFactory } from '@nestjs/core';
import type { QueueJob } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { Processor, QuorateModule, type QuorateModuleOptions } from 'quorate/nestjs';
import { expect, test, vi } from 'vitest';
import { moduleOf } from './application.fixture.ts';

const create = (type: Type) => NestFactory.createApplicationContext(type, { logger: false, abortOnError: false });

/** Starts and closes an application that has a global module, like an ORM's, and a waiting job. */
async function eventsOf(
  isQuorateFirst: boolean,
  work: (job: QueueJob) => Promise<unknown>,
  options: Partial<QuorateModuleOptions> = {},
): Promise<string[]> {
  const events: string[] = [];
  const coordinator = memory({ onWarning() {} });
  class Invoices {
    async process(job: QueueJob): Promise<void> {
      events.push('job started');
      await work(job);
      events.push('job ended');
    }
  }
  Processor('invoices')(Invoices);
  class Database {
    async onModuleDestroy(): Promise<void> {
      events.push(await coordinator.lock('a').run(() => 'destroyed'));
    }
    onApplicationShutdown(): void {
      events.push('database closed');
    }
  }
  Global()(Database);
  class Root {
    async onApplicationBootstrap(): Promise<void> {
      await sleep(20);
      events.push('bootstrapped');
    }
  }
  await coordinator.queue('invoices').add(1);
  const imports = [QuorateModule.forRoot({ coordinator, ...options }), moduleOf({}, Database)];
  const metadata = { imports: isQuorateFirst ? imports : imports.reverse(), providers: [Invoices] };
  const application = await create(moduleOf(metadata, Root));
  await vi.waitFor(() => expect(events).toContain('job started'), { interval: 1, timeout: 30_000 });
  await application.close();
  return events;
}

test.each([true, false])('a job runs between the hooks of all modules (Quorate first: %s)', async (isFirst) => {
  const events = await eventsOf(isFirst, () => sleep(100));
  expect(events).toEqual(['bootstrapped', 'job started', 'job ended', 'destroyed', 'database closed']);
});

test('a job that exceeds jobsMs is aborted before the database is closed', async () => {
  const untilAborted = ({ signal }: QueueJob) => sleep(60_000, 0, { signal }).catch(() => {});
  const events = await eventsOf(true, untilAborted, { close: { jobsMs: 20 } });
  expect(events).toEqual(['bootstrapped', 'job started', 'destroyed', 'job ended', 'database closed']);
});

test('a request that awaits a job without a worker delays the shutdown only for requestsMs', async () => {
  const coordinator = memory();
  const root = moduleOf({ imports: [QuorateModule.forRoot({ coordinator, close: { requestsMs: 20 } })] });
  const application = await create(root);
  const queue = coordinator.queue('invoices');
  const request = queue.result(await queue.add(1), { waitMaxMs: 3000 }).catch((error) => error.code);
  // In this method, an HTTP application closes its server and waits for the requests.
  Object.assign(application, { dispose: () => request });
  await application.close();
  expect(await request).toBe('closed');
});

test('afterClose runs once if the application is closed twice', async () => {
  const afterClose = vi.fn();
  const application = await create(
    moduleOf({ imports: [QuorateModule.forRoot({ coordinator: memory(), afterClose })] }),
  );
  await application.close();
  await application.close();
  expect(afterClose).toHaveBeenCalledOnce();
});

test('a misspelled option of close is refused at startup', async () => {
  const root = moduleOf({ imports: [QuorateModule.forRoot({ coordinator: memory(), close: { jobMs: 1 } as never })] });
  await expect(create(root)).rejects.toThrow('unknown "jobMs"');
});

test('a second application on a closed coordinator is refused with advice', async () => {
  const root = moduleOf({ imports: [QuorateModule.forRoot({ coordinator: memory() })] });
  await (await create(root)).close();
  await expect(create(root)).rejects.toThrow('useFactory of forRootAsync()');
});

test('a lazily loaded root is refused, because Nest would call none of its hooks', async () => {
  const loader = (await create(moduleOf({}))).get(LazyModuleLoader);
  const lazy = moduleOf({ imports: [QuorateModule.forRoot({ coordinator: memory() })] });
  await expect(loader.load(() => lazy)).rejects.toThrow('is loaded lazily');
});
