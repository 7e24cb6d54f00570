import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const PROGRAM = fileURLToPath(new URL('memory-limits.mjs', import.meta.url));

test.skipIf(postgresPrograms() === undefined)('batches and listings stay within a heap of 256 MiB', async () => {
  const server = await PostgresServer.start(postgresPrograms()!);
  onTestFinished(() => server.stop());
  const url = `postgres://postgres@${server.host}:${server.port}/postgres`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--max-old-space-size=256', PROGRAM, url]);
  const atAndPastLimit = ['accepted', 'too-large', 'too-large'];
  expect(JSON.parse(stdout)).toEqual({
    addMany: atAndPastLimit,
    append: atAndPastLimit,
    send: atAndPastLimit,
    oneValue: 'too-large',
    jobs: true,
    events: 288,
    deadLetters: 16,
    sagas: [72, 72],
    actors: 72,
  });
});
