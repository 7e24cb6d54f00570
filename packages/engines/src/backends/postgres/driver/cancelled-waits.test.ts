import { channel } from 'node:diagnostics_channel';
import { expect, test, vi } from 'vitest';
import { Warnings } from '../../../runtime/warnings.ts';
import { watchCancels } from './cancelled-waits.ts';

test('a cancelled wait affects only statements in flight on the same server', () => {
  using _warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const watch = (...host: string[]) =>
    watchCancels({ options: { query_timeout: 1, host, port: [5432] } }, new Warnings());
  const [sick, healthy] = [watch('a', 'b'), watch('c')];
  channel('postgres:notice').publish({ notice: { routine: 'SyncRepWaitForLSN' }, host: 'b', port: 5432 });
  expect(sick).toThrow('synchronous standby');
  expect(healthy).not.toThrow();
  expect(watch('b')).not.toThrow();
});

test.each([
  ['over a Unix socket', { options: { query_timeout: 1, host: ['/run'], port: [5432], path: '/run/.s.PGSQL.5432' } }],
  ['on a reserved connection', { release() {} }],
  ["on one of Bun's client, whose options name no host", { options: { hostname: 'a', port: 5432 }, release() {} }],
])('a cancelled wait is detected %s', (_how, sql) => {
  using _warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const expectKept = watchCancels(sql, new Warnings());
  channel('postgres:notice').publish({ notice: { routine: 'SyncRepWaitForLSN' }, host: null, port: 5432 });
  expect(expectKept).toThrow('synchronous standby');
});
