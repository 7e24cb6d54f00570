import { NodeId } from '@quorate/patterns/consensus/raft';
import { expect, test } from 'vitest';
import type { CommonVersionCommand } from '../../../commands/common-version.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../wire/index.ts';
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

const NEXT = PROTOCOL_VERSION + 1;

test('is raised once for concurrent callers when every member supports it', async () => {
  const { written, commonVersion } = members([NEXT, NEXT + 1]);
  expect(commonVersion.has(NEXT)).toBe(false);
  await Promise.all([commonVersion.raise(NEXT), commonVersion.raise(NEXT)]);
  expect(written).toEqual([{ kind: 'common-version', version: NEXT, members: [1, 2, 3] }]);
  expect(commonVersion.has(NEXT)).toBe(true);
});

test('is raised to the oldest supported version without asking absent members', async () => {
  const { written, commonVersion } = members([undefined, undefined]);
  await commonVersion.raise(2);
  expect(written.map(({ version }) => version)).toEqual([PROTOCOL_VERSION_MIN]);
});

test('a leader adopts the newest version once, and retries after a failure', async () => {
  const { written, commonVersion } = members([PROTOCOL_VERSION, PROTOCOL_VERSION]);
  let failures = 2;
  const catchUp = async (): Promise<void> => {
    if (failures-- > 0) throw new Error('no quorum');
  };
  for (let terms = 0; terms < 2; terms++) await commonVersion.adoptNewest(() => true, catchUp);
  expect(written.map(({ version }) => version)).toEqual([PROTOCOL_VERSION]);
});

test('is unchanged while a member runs an earlier release, and the error names that member', async () => {
  const { written, commonVersion } = members([NEXT, PROTOCOL_VERSION]);
  const refused = { code: 'wrong-protocol', retryable: false, message: expect.stringMatching(/n3 runs an earlier/) };
  await expect(commonVersion.raise(NEXT)).rejects.toMatchObject(refused);
  expect(written).toEqual([]);
});

test('is raised again for a concurrent caller that needs a later version', async () => {
  const { written, commonVersion } = members([NEXT + 1, NEXT + 1]);
  await Promise.all([commonVersion.raise(NEXT), commonVersion.raise(NEXT + 1)]);
  expect(written.map(({ version }) => version)).toEqual([NEXT, NEXT + 1]);
});

test('waits briefly for a member that is not connected yet', async () => {
  const { written, commonVersion } = members([undefined, NEXT], [NEXT, undefined], [NEXT, NEXT]);
  await commonVersion.raise(NEXT);
  expect(written).toHaveLength(1);
});

test('cannot be raised while a member is unreachable, and the error names that member', async () => {
  const { written, commonVersion } = members([undefined, NEXT]);
  const refused = {
    code: 'unhealthy-cluster',
    retryable: true,
    message: expect.stringMatching(/n2 cannot be reached/),
  };
  await expect(commonVersion.raise(NEXT)).rejects.toMatchObject(refused);
  expect(written).toEqual([]);
});
