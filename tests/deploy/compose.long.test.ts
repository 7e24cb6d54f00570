/** Validates deploy/compose.yaml with Docker Compose, and runs the services that it resolves to. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { Network } from '../chaos/shared-data/network.ts';
import { program } from '../servers/own-server.fixture.ts';
import { type Container, ContainerHost, IMAGE, ROOT } from './containers.fixture.ts';

interface Service {
  readonly build: { readonly context: string; readonly dockerfile: string };
  readonly command?: string[] | null;
  readonly environment: Record<string, string>;
  readonly volumes: { readonly source: string; readonly target: string }[];
  readonly healthcheck: { readonly test: string[] };
  readonly stop_grace_period: string;
  readonly ports?: unknown[];
}

const compose = program('docker-compose');
const POLL = { timeout: 120_000, interval: 500 };

describe.skipIf(compose === undefined)('Docker Compose', () => {
  let services: Record<string, Service>;
  let warnings: string;
  beforeAll(() => {
    const args = ['--file', join(ROOT, 'deploy/compose.yaml'), 'config', '--format', 'json'];
    const { status, stdout, stderr } = spawnSync(compose!, args, { encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr);
    services = JSON.parse(stdout).services;
    warnings = stderr;
  });

  test('accepts the file without warnings, finds the Dockerfile, and publishes no unencrypted port', () => {
    expect([Object.keys(services), warnings]).toEqual([['a', 'b', 'c'], '']);
    for (const { build, ports } of Object.values(services))
      expect([existsSync(join(build.context, build.dockerfile)), ports]).toEqual([true, undefined]);
  });

  test.skipIf(Network.unavailableReason !== undefined)(
    'services become healthy, and keep their data when all are recreated at new addresses',
    async () => {
      const host = new ContainerHost();
      onTestFailed(() => console.error(host.logs));
      onTestFinished(() => host.close());
      const start = (name: string): Container => {
        const { command, environment, volumes } = services[name]!;
        return host.start([name], (address) => ({
          hostname: `container-${address.replaceAll('.', '-')}`,
          command: [...IMAGE.entrypoint, ...(command ?? IMAGE.command)],
          environment: { ...IMAGE.environment, ...environment },
          user: IMAGE.user,
          mounts: Object.fromEntries(volumes.map(({ source, target }) => [target, source])),
        }));
      };
      const { healthcheck, stop_grace_period: grace } = services['a']!;
      const health = async (container: Container) => (await container.exec(healthcheck.test.slice(1))).status;
      const healthy = async (containers: readonly Container[]): Promise<void> => {
        for (const container of containers) await expect.poll(() => health(container), POLL).toBe(0);
      };

      const first = start('a');
      expect(await health(first)).toBe(1);
      let containers = [first, start('b'), start('c')];
      await healthy(containers);
      expect(await first.exec(['quorate', 'put', 'greeting', 'hello'])).toMatchObject({ status: 0 });

      const graceMs = Number.parseInt(grace, 10) * 1000;
      expect(await Promise.all(containers.slice(1).map((container) => container.stop(graceMs)))).toEqual([0, 0]);
      await first.kill();
      containers = ['c', 'b', 'a'].map(start);
      await healthy(containers);
      const { stdout } = await host.run(['quorate', 'get', 'greeting', '--endpoints', 'a:7410,b:7410,c:7410']);
      expect(stdout).toContain('hello');
    },
  );
});
