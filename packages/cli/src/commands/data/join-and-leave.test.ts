import type { SeenMember, SeenPartition } from '@quorate/cluster/store';
import { startWithoutCore } from 'quorate/internal/node/start-without-core';
import { expect, test, vi } from 'vitest';
import { joinCommand, joiningText } from './join.ts';
import { leaveCommand, leavingText, leftText, shortText } from './leave.ts';

const member = (address: string, more: Partial<SeenMember> = {}): SeenMember => {
  return { address, state: 'alive', sinceMs: 0, startedMs: 0, isConnected: true, isSelf: false, ...more };
};
const keptBy = (...owners: string[]): SeenPartition => ({ replicas: 3, partition: 0, epoch: 1, owners, next: owners });

test('the plan of leave lists the partitions to move and their recipients', () => {
  const members = ['a:1', 'b:1', 'c:1', 'd:1'].map((name) => member(name));
  const keepers = members.map(({ address }) => ({ name: address }));
  const partitions = [keptBy('a:1', 'b:1', 'c:1'), keptBy('b:1', 'c:1', 'd:1')];
  expect(leavingText('a:1', members, { keepers, partitions })).toEqual({
    plan: 'a:1 moves 1 partition to b:1, c:1, d:1',
    partitions: 1,
    takers: ['b:1', 'c:1', 'd:1'],
  });
  expect(leavingText('a:1', members.slice(0, 3), { keepers, partitions })).toMatchObject({
    plan: 'a:1 moves 1 partition to b:1, c:1, leaving 2 replicas instead of 3',
  });
  expect(leavingText('a:1', members, { keepers: [], partitions: [] })).toEqual({
    plan: 'a:1 has no data that other processes lack',
    partitions: 0,
    takers: [],
  });
  const newcomer = [member('a:1'), member('b:1', { isHeard: false })];
  expect(leavingText('a:1', newcomer, { keepers: [], partitions: [] }, 2)).toMatchObject({
    plan: 'a:1 hands back the data of 2 partitions that it holds for other processes; it waits until its data has reached b:1',
    partitions: 2,
  });
  expect(shortText({ keepers, partitions })).toBeUndefined();
  expect(shortText({ keepers, partitions: [keptBy('b:1', 'c:1')] })).toBe('1 partition is under-replicated');
  expect([1, 2].map(leftText)).toEqual(['1 partition is left', '2 partitions are left']);
});

test('leave is refused when too few processes can take over the data', () => {
  const keepers = [{ name: 'a:1' }, { name: 'b:1' }];
  const partitions = [keptBy('a:1', 'b:1')];
  expect(leavingText('a:1', [member('a:1'), member('b:1')], { keepers, partitions })).toEqual({
    objection:
      'stores with replicas: 3 need 2 other processes that use them, and there is b:1: start another process first',
  });
  const three = ['a:1', 'b:1', 'c:1'];
  const objectionWith = (replicas: number, names: readonly string[]) =>
    leavingText(
      'a:1',
      three.map((name) => member(name)),
      { keepers: names.map((name) => ({ name })), partitions: [{ ...keptBy('a:1'), replicas }] },
    );
  expect([objectionWith(1, []), objectionWith(5, three)]).toEqual([
    { objection: expect.stringContaining('need 1 other process that uses them, and there is none:') },
    { objection: expect.stringContaining('need 3 other processes that use them, and there are b:1, c:1:') },
  ]);
  const gone = member('b:1', { state: 'dead', isConnected: false });
  expect(leavingText('a:1', [member('a:1'), gone], { keepers, partitions })).toMatchObject({
    objection: expect.stringMatching(/^no other process can take over the data of a:1/),
  });
});

test('join merges two running processes, and leave drains one of them', async () => {
  const settings = { core: false, port: 0, seeds: [], logLevel: 'error' } as const;
  await using here = await startWithoutCore(settings);
  await using there = await startWithoutCore(settings);
  const output: string[] = [];
  using _ = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => output.push(String(chunk)) > 0);
  const run = (command: typeof joinCommand, ...words: string[]) => command().parseAsync(words, { from: 'user' });
  const join = [there.address, '--endpoints', here.address];
  await run(joinCommand, ...join, '--dry-run');
  expect(here.members).toEqual([here.address]);
  await run(joinCommand, ...join);
  await run(joinCommand, ...join);
  await here.ready({ members: 2 });
  await run(() => leaveCommand('leave'), there.address);
  const plan = `${here.address} and ${there.address} will share data: each group receives the other's data, and stores with the same name are merged\n`;
  expect(output).toEqual([
    ...[plan, plan, '2 processes share data\n'],
    'these processes already share data; quorate members lists them\n',
    `${there.address} has no data that other processes lack\n`,
    'the process is drained and can be stopped\n',
  ]);
  await there.stop();
  await expect(run(() => leaveCommand('leave'), there.address)).rejects.toThrow('only a running process can leave');
  expect(joiningText([member('a:1')], [member('b:1', { state: 'left' }), member('a:1')])).toBeUndefined();
});

test('with --json, join and leave each print exactly one JSON document', async () => {
  const settings = { core: false, port: 0, seeds: [], logLevel: 'error' } as const;
  await using here = await startWithoutCore(settings);
  await using there = await startWithoutCore(settings);
  await there.store('names').set('ann', 'Ann');
  const output: string[] = [];
  using _ = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => output.push(String(chunk)) > 0);
  const run = async (command: typeof joinCommand, ...words: string[]): Promise<unknown> => {
    await command().parseAsync([...words, '--json'], { from: 'user' });
    return JSON.parse(output.splice(0).join(''));
  };
  const join = [there.address, '--endpoints', here.address];
  const sides = { ours: [here.address], theirs: [there.address] };
  expect(await run(joinCommand, ...join, '--dry-run')).toEqual({
    outcome: 'planned',
    ...sides,
    members: [here.address],
  });
  const members = expect.arrayContaining([here.address, there.address]);
  expect(await run(joinCommand, ...join)).toEqual({ outcome: 'joined', ...sides, members });
  expect(await here.store('names').get('ann')).toBe('Ann');
  expect(await run(joinCommand, ...join)).toMatchObject({ outcome: 'already-joined', members });
  const leave = () => leaveCommand('leave');
  const nothing = { address: there.address, partitions: 0, takers: [] };
  expect(await run(leave, there.address, '--dry-run')).toEqual({ outcome: 'planned', ...nothing });
  expect(await run(leave, there.address)).toEqual({ outcome: 'drained', ...nothing });
});
