import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { REPOSITORY, tarball, temporaryProjects } from './project.fixture.ts';

const projects = temporaryProjects();
const app = projects('nest');
const programs = postgresPrograms();

const SERVICE = `
import { Injectable, OnModuleDestroy } from '@nestjs/common';
import { memory } from 'quorate/engines/memory';

@Injectable()
export class ReportsService implements OnModuleDestroy {
  readonly shared = memory();

  importOnce() {
    return this.shared.lock('import').run(({ token }) => token);
  }

  schedule() {
    return this.shared.cron('report', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, () => {});
  }

  onModuleDestroy() {
    return this.shared.close();
  }
}`;

const spec = (port: number): string => `
import { Test } from '@nestjs/testing';
import { startNode } from 'quorate';
import { ReportsService } from './reports.service';

it('takes a lock and declares a cron job', async () => {
  const module = await Test.createTestingModule({ providers: [ReportsService] }).compile();
  const reports = module.get(ReportsService);
  expect(await reports.importOnce()).toBeGreaterThan(0);
  expect((await reports.schedule()).name).toBe('report');
  await module.close();
});

it('starts a node', async () => {
  const initialCluster = { a: '127.0.0.1:${port}' };
  const node = await startNode({ name: 'a', dataDir: 'data', port: ${port}, initialCluster, logLevel: 'error' });
  const client = await node.client();
  await client.put('greeting', 'hello');
  expect((await client.get('greeting'))?.version).toBe(1);
  await client.close();
  await node.stop();
}, 60_000);`;

const MAIL = `
import { Controller, Injectable, Module, Post } from '@nestjs/common';
import { Coordinator, type Queue, type QueueJob } from 'quorate/engines';
import { Cron, InjectQueue, Interval, Processor, QuorateModule, WorkerHost } from 'quorate/nestjs';

@Injectable()
export class Mailer {
  readonly sent: string[] = [];
  pause: Promise<unknown> = Promise.resolve();
}

@Processor('emails', { concurrentMax: 1 })
export class EmailProcessor extends WorkerHost<string, number> {
  constructor(private readonly mailer: Mailer, private readonly shared: Coordinator) {
    super();
  }

  async process(job: QueueJob<string, number>) {
    await this.mailer.pause;
    return this.shared.lock('mail').run(() => this.mailer.sent.push(job.data));
  }
}

@Controller()
export class MailController {
  constructor(@InjectQueue('emails') private readonly emails: Queue<string>) {}

  @Post('signups')
  signUp() {
    return this.emails.add('welcome');
  }

  @Cron('0 3 * * *', { name: 'digest', timeZone: 'Europe/Berlin' })
  async sendDigest() {
    await this.emails.add('digest');
  }

  @Interval(86_400_000)
  cleanUp() {}
}

@Module({
  imports: [QuorateModule.registerQueue({ name: 'emails' })],
  controllers: [MailController],
  providers: [Mailer, EmailProcessor],
})
export class MailModule {}`;

const MAIL_SPEC = `
import { type DynamicModule, Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Coordinator } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { CronRegistry, QuorateModule } from 'quorate/nestjs';
import { sandbox } from 'quorate/testing';
import request from 'supertest';
import { Mailer, MailModule } from './mail';

async function start(root: DynamicModule) {
  const module = await Test.createTestingModule({ imports: [root, MailModule] }).compile();
  return module.createNestApplication().init();
}

it('runs processors and cron jobs, and injects queues', async () => {
  const box = sandbox({ now: new Date('2030-01-01T12:00:00Z') });
  const app = await start(QuorateModule.forRoot({ coordinator: box.instance() }));
  await request(app.getHttpServer()).post('/signups').expect(201);
  await box.advance(86_400_000);
  expect(app.get(Mailer).sent).toEqual(['welcome', 'digest']);
  expect((await app.get(Coordinator).cronJobs()).map(({ name }) => name)).toEqual(['MailController.cleanUp', 'digest']);
  expect(await app.get(CronRegistry).getCronJob('digest').history()).toHaveLength(1);
  await app.close();
  await box.close();
});

it('lets a running job finish at shutdown, and then calls afterClose', async () => {
  @Module({ providers: [{ provide: 'steps', useValue: [] }], exports: ['steps'] })
  class StepsModule {}
  const useFactory = (steps: string[]) => ({ coordinator: memory(), afterClose: () => steps.push(...mailer.sent, 'closed') });
  const app = await start(QuorateModule.forRootAsync({ imports: [StepsModule], inject: ['steps'], useFactory }));
  const [mailer, emails] = [app.get(Mailer), app.get(Coordinator).queue('emails')];
  let resume = () => {};
  mailer.pause = new Promise<void>((resolve) => (resume = resolve));
  await emails.add('last');
  while ((await emails.counts()).running === 0) await new Promise((resolve) => setTimeout(resolve, 5));
  setTimeout(resume, 100);
  await app.close();
  expect(app.get('steps')).toEqual(['last', 'closed']);
});

it('starts no handlers with runHandlers: false', async () => {
  class Options {
    createQuorateOptions = () => ({ coordinator: memory(), runHandlers: false });
  }
  const app = await start(QuorateModule.forRootAsync({ useClass: Options }));
  expect(await app.get(Coordinator).cronJobs()).toEqual([]);
  await app.close();
});`;

test('a new NestJS 11 project builds, and tests with its default Jest configuration', async () => {
  const file = await tarball(app);
  await app.npmInstall('@nestjs/cli@11');
  const options = ['--package-manager', 'npm', '--strict', '--skip-git', '--skip-install'];
  await app.run(app.path('node_modules/.bin/nest'), ['new', 'shop', ...options]);
  await app.npmInstall('--prefix', 'shop', file);

  app.write('shop/src/reports.service.ts', SERVICE);
  app.write('shop/src/reports.service.spec.ts', spec((await freePorts(1))[0]!));
  app.write('shop/src/mail.ts', MAIL);
  app.write('shop/src/mail.spec.ts', MAIL_SPEC);
  await app.run('npm', ['--prefix', 'shop', 'run', 'build']);
  const report = await app.run('npm', ['--prefix', 'shop', '--silent', 'test', '--', '--json', 'reports', 'mail']);
  expect(JSON.parse(report)).toMatchObject({ success: true, numPassedTests: 5 });
});

test.skipIf(programs === undefined)(
  "on NestJS 12, the manual's example starts twice, and jobs outlast TypeORM's module",
  async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    const project = projects('nest-12');
    const nest = ['common', 'core', 'testing', 'typeorm'].map((name) => `@nestjs/${name}@12`);
    const others = ['typeorm@1', 'reflect-metadata', 'rxjs', 'pg', '@types/pg', '@types/node@26'];
    await project.npmInstall('--ignore-scripts', await tarball(project), ...nest, ...others);

    const manual = readFileSync(join(REPOSITORY, 'docs/integrations/nestjs.md'), 'utf8');
    project.write('example.mts', /^```ts.*?\n(.*?)^```$/ms.exec(manual)![1]!);
    project.write('main.mts', readFileSync(new URL('testdata/nestjs.mts.txt', import.meta.url), 'utf8'));
    const flags = ['--strict', '--skipLibCheck', '--target', 'es2022', '--module', 'nodenext', '--types', 'node'];
    const decorators = ['--experimentalDecorators', '--emitDecoratorMetadata'];
    await project.run(join(REPOSITORY, 'node_modules/.bin/tsc'), [
      ...flags,
      ...decorators,
      '--ignoreConfig',
      'main.mts',
    ]);
    const env = { PGHOST: server.host, PGPORT: `${server.port}`, PGUSER: 'postgres' };
    expect((await project.run(process.execPath, ['main.mjs'], env)).split('\n')).toEqual([
      'sending to ann@example.com',
      'sending to bob@example.com',
      'Quorate first: bootstrapped, started, queried',
      'TypeORM first: bootstrapped, started, queried',
    ]);
  },
);
