import { NodeId } from '@quorate/patterns/consensus/raft';
import { expect, test } from 'vitest';
import type { CommonVersionCommand } from '../../commands/common-version.ts';
import { CommonVersion } from './common-version.ts';

/** Members 1 (local), 2 and 3. `versions` lists what 2 and 3 report at each check, and the last one repeats. */
function members(...versions: (readonly [number | undefined, number | undefined])[]): {
  readonly written: CommonVersionCommand[];
  readonly commonVersion: CommonVersion;
} {
  const written: CommonVersionCommand[] = [];
  const record = (id: number) => ({ id, name: `n${id}`, peerAddress: `n${id}:1`, clientUrls: [] });
  let pauses = 0;
  const commonVersion = new CommonVersion({
    self: NodeId.of(1),
    present: () => written.at(-1)?.version ?? 1,
    members: () => [1, 2, 3].map(record),
    versionOf: (id) => versions[Math.min(pauses, versions.length - 1)]![id - 2],
    write: async (command) => void written.push(command),
    pause: async () => {
      pauses += 1;
    },
  });
  return { written, commonVersion };
}

test('is raised once for concurrent callers when every member supports it', async () => {
  const { written, commonVersion } = members([2, 3]);
  expect(commonVersion.has(2)).toBe(false);
  await Promise.all([commonVersion.raise(2), commonVersion.raise(2)]);
  expect(written).toEqual([{ kind: 'common-version', version: 2, members: [1, 2, 3] }]);
  expect(commonVersion.has(2)).toBe(true);
});

test('is unchanged while a member runs an earlier release, and the error names that member', async () => {
  const { written, commonVersion } = members([2, 1]);
  const refused = { code: 'wrong-protocol', retryable: false, message: expect.stringMatching(/n3 runs an earlier/) };
  await expect(commonVersion.raise(2)).rejects.toMatchObject(refused);
  expect(written).toEqual([]);
});

test('uses the preferred version if all members support it, and the required one otherwise', async () => {
  const all = members([4, 4]);
  await all.commonVersion.raise(3, 4);
  const some = members([4, 3]);
  await some.commonVersion.raise(3, 4);
  expect([...all.written, ...some.written].map(({ version }) => version)).toEqual([4, 3]);
});

test('is raised again for a concurrent caller that needs a later version', async () => {
  const { written, commonVersion } = members([3, 3]);
  await Promise.all([commonVersion.raise(2), commonVersion.raise(3)]);
  expect(written.map(({ version }) => version)).toEqual([2, 3]);
});

test('waits briefly for a member that is not connected yet', async () => {
  const { written, commonVersion } = members([undefined, 2], [2, undefined], [2, 2]);
  await commonVersion.raise(2);
  expect(written).toHaveLength(1);
});

test('cannot be raised while a member is unreachable, and the error names that member', async () => {
  const { written, commonVersion } = members([undefined, 2]);
  const refused = {
    code: 'unhealthy-cluster',
    retryable: true,
    message: expect.stringMatching(/n2 cannot be reached/),
  };
  await expect(commonVersion.raise(2)).rejects.toMatchObject(refused);
  expect(written).toEqual([]);
});
