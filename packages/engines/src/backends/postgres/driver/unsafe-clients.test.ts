import { expect, test, vi } from 'vitest';
import { Warnings } from '../../../runtime/warnings.ts';
import { warnOfBinary, warnOfVersion3 } from './unsafe-clients.ts';

test('a reserved connection causes a warning only with postgres.js 3', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  warnOfVersion3({ query() {}, release() {} }, new Warnings());
  warnOfVersion3({ unsafe() {}, release() {}, batch() {} }, new Warnings());
  expect(warn).not.toHaveBeenCalled();
  warnOfVersion3({ unsafe() {}, release() {} }, new Warnings());
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('sql.reserve()'), { code: 'QUORATE_POOL' });
});

test.each([
  [{ options: { binary: true } }, 1],
  [{ binary: true }, 1],
  [{ options: {}, binary: false }, 0],
])('a client with %o causes %i warnings', (client, count) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  warnOfBinary(client, new Warnings());
  expect(warn).toHaveBeenCalledTimes(count);
});
