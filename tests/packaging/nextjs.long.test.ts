import { spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { tarball, temporaryProjects } from './project.fixture.ts';

const projects = temporaryProjects();
const programs = postgresPrograms();

const INSTRUMENTATION = `
export async function register() {
  if (process.env.NEXT_RUNTIME !== 'nodejs') return;
  const { default: pg } = await import('pg');
  const { postgres } = await import('quorate/engines/postgres');
  globalThis.shared = postgres(new pg.Pool());
  await globalThis.shared.prepare();
}`;

const ROUTE = `
import { EngineError, openBackend } from 'quorate/engines';

export const dynamic = 'force-dynamic';

export async function GET() {
  const mail = globalThis.shared.queue('mail');
  const error = await mail.result(await mail.add('hello'), { waitMaxMs: 50 }).catch((error) => error);
  const opened = await openBackend(process.env.REDIS_URL).then(() => 'connected', ({ message }) => message);
  return Response.json({ isCopy: error.constructor !== EngineError, isRecognised: error instanceof EngineError, opened });
}`;

test.skipIf(programs === undefined)('a standalone Next.js build runs with a client that it imports', async () => {
  const server = await PostgresServer.start(programs!);
  onTestFinished(() => server.stop());
  const app = projects('next');
  await app.npmInstall('--ignore-scripts', await tarball(app), 'next@16', 'react', 'react-dom', 'pg', 'ioredis');
  app.write('next.config.mjs', "export default { output: 'standalone' };");
  app.write('instrumentation.js', INSTRUMENTATION);
  app.write('app/check/route.js', ROUTE);
  const quiet = { NEXT_TELEMETRY_DISABLED: '1' };
  await app.run(app.path('node_modules/.bin/next'), ['build'], quiet);

  const deployed = projects('deployed');
  cpSync(app.path('.next/standalone'), deployed.directory, { recursive: true, verbatimSymlinks: true });
  const [port, unusedPort] = await freePorts(2);
  const database = { PGHOST: server.host, PGPORT: `${server.port}`, PGUSER: 'postgres' };
  const env = {
    ...quiet,
    ...database,
    HOSTNAME: '127.0.0.1',
    PORT: `${port}`,
    REDIS_URL: `redis://127.0.0.1:${unusedPort}`,
  };
  const child = spawn(process.execPath, ['server.js'], {
    cwd: deployed.directory,
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const response = await vi.waitFor(() => fetch(`http://127.0.0.1:${port}/check`), { timeout: 60_000 });
  expect(await response.json()).toEqual({
    isCopy: true,
    isRecognised: true,
    opened: expect.stringContaining('If the application is bundled'),
  });
});
