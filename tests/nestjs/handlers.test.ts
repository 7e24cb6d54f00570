import { Inject, Injectable, Scope } from '@nestjs/common';
import { LazyModuleLoader, REQUEST } from '@nestjs/core';
import {
  Coordinator,
  defineWorkflow,
  type QueueJob,
  type Stream,
  type StreamEvent,
  type Workflow,
  type WorkflowClientOf,
  type WorkflowScope,
} from 'quorate/engines';
import {
  Consume,
  ConsumeBatches,
  Cron,
  CronRegistry,
  getQueueToken,
  getStreamToken,
  getWorkflowToken,
  Processor,
  QuorateModule,
  Trigger,
  WorkflowProcessor,
} from 'quorate/nestjs';
import { describe, expect, test } from 'vitest';
import { DAY_MS, decorate, moduleOf, openSandbox, start } from './application.fixture.ts';

/** Returns a new class, whose `run` records the region that it was given. */
function importer(runs: string[], ...decorators: MethodDecorator[]) {
  class Import {
    readonly region: string;
    constructor(region = 'anywhere') {
      this.region = region;
    }
    run(): void {
      runs.push(this.region);
    }
  }
  decorate(Import, 'run', ...decorators);
  return Import;
}

function mailer(sent: unknown[], ...queues: string[]) {
  class Mailer {
    process({ data }: QueueJob): void {
      sent.push(data);
    }
  }
  for (const queue of queues) Processor(queue)(Mailer);
  return Mailer;
}

describe('every declared handler runs once, or the application does not start', () => {
  test('two named schedules on a method both run, even if another decorator wraps it', async () => {
    const box = openSandbox();
    const runs: string[] = [];
    const wrap: MethodDecorator = (_prototype, _name, { value }: PropertyDescriptor): PropertyDescriptor => ({
      value(this: unknown) {
        return value.call(this);
      },
    });
    const Import = importer(runs, Cron('0 8 * * *', { name: 'morning' }), wrap, Cron('0 17 * * *'));
    await start(box, { providers: [Import] });
    await box.advance(DAY_MS);
    expect(runs).toHaveLength(2);
  });

  test('two schedules with one name are refused before either is stored', async () => {
    const box = openSandbox();
    const providers = [importer([], Cron('0 8 * * *'), Cron('0 17 * * *'))];
    await expect(start(box, { providers })).rejects.toThrow('the cron job Import.run has two handlers');
    expect(await box.instance().cronJobs()).toEqual([]);
  });

  test('a class in two modules runs once, and is refused if they configure it differently', async () => {
    const box = openSandbox();
    const runs: string[] = [];
    const Import = importer(runs, Cron('0 3 * * *'));
    Inject('region')(Import, undefined, 0);
    const inRegion = (useValue: string) =>
      moduleOf({ providers: [Import, { provide: 'region', useValue }, { provide: 'alias', useExisting: Import }] });
    await expect(start(box, { imports: [inRegion('eu'), inRegion('us')] })).rejects.toThrow('has two handlers');
    await start(box, { imports: [inRegion('eu'), inRegion('eu')] });
    await box.advance(DAY_MS);
    expect(runs).toEqual(['eu']);
  });

  test('a schedule can come from the provider, and can be disabled', async () => {
    const box = openSandbox();
    const runs: string[] = [];
    const schedule = ({ region }: { region: string }) => ({
      name: region,
      cron: '0 3 * * *',
      disabled: region === 'au',
    });
    const Import = importer(runs, Cron(schedule), Cron('0 4 * * *', { disabled: true }));
    const providers = ['eu', 'us', 'au'].map((region) => ({ provide: region, useFactory: () => new Import(region) }));
    const application = await start(box, { providers });
    await box.advance(DAY_MS);
    expect(runs.sort()).toEqual(['eu', 'us']);
    expect(() => application.get(CronRegistry).getCronJob('au')).toThrow('it has: eu, us');
  });

  test('a class can process two queues, but a queue cannot have two processors', async () => {
    const box = openSandbox();
    const sent: unknown[] = [];
    const providers = [mailer(sent, 'a'), mailer(sent, 'a')];
    await expect(start(box, { providers })).rejects.toThrow('the queue a has two handlers');
    await start(box, { providers: [mailer(sent, 'a', 'b')] });
    for (const name of ['a', 'b']) await box.instance().queue(name).add(name);
    await box.advance(5000);
    expect(sent).toEqual(['a', 'b']);
  });

  test('a second root, and a static method, are refused', async () => {
    const box = openSandbox();
    const imports = [moduleOf({ imports: [QuorateModule.forRoot({ coordinator: box.instance() })] })];
    await expect(start(box, { imports })).rejects.toThrow('forRoot() is imported twice');
    expect(() => Cron('0 3 * * *')(class Report {}, 'run', {})).toThrow('Report.run() is static');
  });

  test('lazily loaded modules start their handlers once, and a conflict fails the load', async () => {
    const box = openSandbox();
    const runs: string[] = [];
    const loader = (await start(box, {})).get(LazyModuleLoader);
    const daily = (name: string) => moduleOf({ providers: [importer(runs, Cron('0 3 * * *', { name }))] });
    const modules = [daily('a'), daily('b')];
    await Promise.all(modules.map((each) => loader.load(() => each)));
    await loader.load(() => modules[0]!);
    await expect(loader.load(() => daily('a'))).rejects.toThrow('the cron job a has two handlers');
    await loader.load(() => daily('c'));
    await box.advance(DAY_MS);
    expect(runs).toEqual(['anywhere', 'anywhere', 'anywhere']);
  });

  test('a refused lazy module is refused again, and does not stop one that is loaded with it', async () => {
    const box = openSandbox();
    const sent: unknown[] = [];
    const loader = (await start(box, { providers: [mailer([], 'mail')] })).get(LazyModuleLoader);
    const refused = moduleOf({ providers: [mailer([], 'mail')] });
    const accepted = moduleOf({ imports: [moduleOf({ providers: [mailer(sent, 'letters')] })] });
    await Promise.allSettled([loader.load(() => refused), loader.load(() => accepted)]);
    await box.instance().queue('letters').add('letter');
    await box.advance(5000);
    expect(sent).toEqual(['letter']);
    await expect(loader.load(() => refused)).rejects.toThrow('the queue mail has two handlers');
  });

  test('a provider whose factory returns null has no handlers', async () => {
    const box = openSandbox();
    await start(box, { providers: [{ provide: importer([], Cron('0 3 * * *')), useFactory: () => null }] });
    expect(await box.instance().cronJobs()).toEqual([]);
  });
});

describe('overrideProvider()', () => {
  test('moves queues and cron jobs to another coordinator', async () => {
    const real = openSandbox();
    const box = openSandbox();
    const runs: string[] = [];
    const metadata = {
      imports: [QuorateModule.registerQueue({ name: 'mail' })],
      providers: [importer(runs, Cron('0 3 * * *')), mailer(runs, 'mail')],
    };
    const application = await start(real, metadata, (test) =>
      test.overrideProvider(Coordinator).useValue(box.instance()),
    );
    await application.get(getQueueToken('mail')).add('mail');
    await box.advance(DAY_MS);
    expect(runs).toEqual(['mail', 'anywhere']);
    expect([await real.instance().cronJobs(), await real.instance().queues()]).toEqual([[], []]);
  });

  test.each([
    ['queue', getQueueToken('mail')],
    ['coordinator', Coordinator],
  ])('with a mocked %s, the application starts and takes no real job', async (_what, token) => {
    const box = openSandbox();
    const sent: unknown[] = [];
    await box.instance().queue('mail').add('real');
    const metadata = { imports: [QuorateModule.registerQueue({ name: 'mail' })], providers: [mailer(sent, 'mail')] };
    await start(box, metadata, (test) => test.overrideProvider(token).useValue({ queue: () => ({}) }));
    await box.advance(5000);
    expect(sent).toEqual([]);
  });
});

test('each job gets its own request-scoped providers, with the job as their request', async () => {
  const box = openSandbox();
  class Tenant {
    readonly job: QueueJob;
    constructor(job: QueueJob) {
      this.job = job;
    }
  }
  Injectable({ scope: Scope.REQUEST })(Tenant);
  Inject(REQUEST)(Tenant, undefined, 0);
  class Invoices {
    readonly tenant: Tenant;
    constructor(tenant: Tenant) {
      this.tenant = tenant;
    }
    process(): unknown {
      return this.tenant.job.data;
    }
  }
  Inject(Tenant)(Invoices, undefined, 0);
  Processor('invoices')(Invoices);
  await start(box, { providers: [Tenant, Invoices] });
  const queue = box.instance().queue('invoices');
  const ids = await queue.addMany([{ data: 'ann' }, { data: 'bob' }]);
  await box.advance(5000);
  expect(await Promise.all(ids.map((id) => queue.result(id)))).toEqual(['ann', 'bob']);
});

describe('workflows and streams', () => {
  const orders = (scope = Scope.DEFAULT) => {
    class Orders {
      run(wf: WorkflowScope, item: string): Promise<string> {
        return wf.step('ship', () => `shipped ${item}`);
      }
      runV1(wf: WorkflowScope, item: string): Promise<string> {
        return wf.step('post', () => `posted ${item}`);
      }
    }
    Injectable({ scope })(Orders);
    WorkflowProcessor('orders')(Orders);
    return Orders;
  };

  test("a workflow's processor runs new runs, and those of an earlier version", async () => {
    const box = openSandbox();
    await box
      .instance()
      .workflow('orders', async (_wf, item: string) => item)
      .start('old', 'desk');
    const imports = [QuorateModule.registerWorkflow({ name: 'orders', version: 2, before: { 1: 'runV1' } })];
    const workflow = (await start(box, { imports, providers: [orders()] })).get<Workflow>(getWorkflowToken('orders'));
    await workflow.start('new', 'lamp');
    await box.advance(5000);
    expect([await workflow.result('old'), await workflow.result('new')]).toEqual(['posted desk', 'shipped lamp']);
    expect(await workflow.replay(['old', 'new'])).toEqual({ checked: 2, mismatches: [] });
  });

  test('an application needs only the contract to start runs, and a processor applies its schemas', async () => {
    const box = openSandbox();
    const validate = (value: unknown) => ({ value: String(value).toUpperCase() });
    const contract = defineWorkflow('orders', { schema: { '~standard': { version: 1, validate } } });
    const web = await start(box, { imports: [QuorateModule.registerWorkflow(contract)] });
    const client = web.get<WorkflowClientOf<typeof contract>>(getWorkflowToken(contract));
    const registrations = [contract, { contract, version: 2 }];
    for (const [index, registration] of registrations.entries()) {
      await client.start(`${index}`, 'lamp');
      const worker = await start(box, {
        imports: [QuorateModule.registerWorkflow(registration)],
        providers: [orders()],
      });
      await box.advance(5000);
      expect(await client.get(`${index}`)).toMatchObject({ result: 'shipped LAMP', version: index + 1 });
      await worker.close();
    }
  });

  test('a workflow that could not run as registered is refused', async () => {
    const box = openSandbox();
    const register = (options: object) => QuorateModule.registerWorkflow({ name: 'orders', ...options });
    await expect(start(box, { providers: [orders(Scope.REQUEST)] })).rejects.toThrow('must be a singleton');
    await expect(start(box, { imports: [register({}), register({ version: 2 })] })).rejects.toThrow(
      'different versions',
    );
    const imports = [register({ version: 2, before: { 1: 'absent' } })];
    await expect(start(box, { imports, providers: [orders()] })).rejects.toThrow(/Orders.absent\(\) .* is missing/);
  });

  test('a trigger starts runs and adds jobs, and a run waits for an injected stream', async () => {
    const box = openSandbox();
    const sent: unknown[] = [];
    class Shipping {
      events!: Stream<string>;
      async run(wf: WorkflowScope): Promise<string> {
        return (await wf.waitFor('delivery', this.events, { key: wf.id })).body;
      }
      start({ key, body }: StreamEvent<string>): unknown {
        return body === 'paid' ? { start: key } : undefined;
      }
      mail({ body }: StreamEvent<string>): unknown {
        return { data: body };
      }
    }
    WorkflowProcessor('shipping')(Shipping);
    decorate(Shipping, 'start', Trigger('orders', { workflow: 'shipping' }));
    decorate(Shipping, 'mail', Trigger('orders', { queue: 'mails' }));
    const imports = [
      QuorateModule.registerStream({ name: 'orders' }),
      QuorateModule.registerWorkflow({ name: 'shipping' }),
    ];
    const app = await start(box, { imports, providers: [Shipping] });
    const events = app.get<Stream<string>>(getStreamToken('orders'));
    app.get(Shipping).events = events;
    app
      .get(Coordinator)
      .queue('mails')
      .work(({ data }) => void sent.push(data));
    await events.append(['paid', 'delivered'].map((body) => ({ key: '7', body })));
    await box.advance(60_000);
    expect(await app.get<Workflow>(getWorkflowToken('shipping')).result('7')).toBe('delivered');
    expect(new Set(sent)).toEqual(new Set(['paid', 'delivered']));
  });

  test('each consumer group of a stream receives every event', async () => {
    const box = openSandbox();
    const seen = { mail: [] as unknown[], totals: [] as unknown[] };
    class Views {
      mail({ body }: StreamEvent<number>): void {
        seen.mail.push(body);
      }
      totals(events: readonly StreamEvent<number>[]): void {
        seen.totals.push(...events.map(({ body }) => body));
      }
    }
    decorate(Views, 'mail', Consume('orders', 'mail'));
    decorate(Views, 'totals', ConsumeBatches('orders', 'totals'));
    const imports = [QuorateModule.registerStream({ name: 'orders' })];
    const stream = (await start(box, { imports, providers: [Views] })).get<Stream>(getStreamToken('orders'));
    await stream.append([1, 2].map((body) => ({ key: 'a', body })));
    await box.advance(60_000);
    expect(seen).toEqual({ mail: [1, 2], totals: [1, 2] });
  });
});
