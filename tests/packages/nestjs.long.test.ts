import { expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { tarball, temporaryProjects } from './project.fixture.ts';

const app = temporaryProjects()('nest');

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
    return this.shared.job('report', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, () => {});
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

test('a new NestJS 11 project builds, and tests with its default Jest configuration', async () => {
  const file = await tarball(app);
  await app.npmInstall('@nestjs/cli@11');
  const options = ['--package-manager', 'npm', '--strict', '--skip-git', '--skip-install'];
  await app.run(app.path('node_modules/.bin/nest'), ['new', 'shop', ...options]);
  await app.npmInstall('--prefix', 'shop', file);

  app.write('shop/src/reports.service.ts', SERVICE);
  app.write('shop/src/reports.service.spec.ts', spec((await freePorts(1))[0]!));
  await app.run('npm', ['--prefix', 'shop', 'run', 'build']);
  const report = await app.run('npm', ['--prefix', 'shop', '--silent', 'test', '--', '--json', 'reports']);
  expect(JSON.parse(report)).toMatchObject({ success: true, numPassedTests: 2 });
});
