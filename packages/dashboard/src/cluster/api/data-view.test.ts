import type { InspectionRequest, InspectionResponses } from '@quorate/cluster/store';
import { expect, test } from 'vitest';
import { type DataProcessReport, DataView } from './data-view.ts';

const siblings = [{ store: 'colours', key: 'ann', values: ['"red"', '"blue"'] }];
const members = ['a', 'b', 'c', 'd'].map((name) => ({
  address: `${name}:1`,
  state: name === 'd' ? 'dead' : 'alive',
  sinceMs: 5,
  startedMs: 1,
  isConnected: true,
  isSelf: name === 'a',
}));
const answers = {
  members,
  siblings,
  figures: { differences: 2 },
  ring: { keepers: [], partitions: [{ replicas: 1, partition: 0, epoch: 1, owners: ['a:1'], next: ['a:1'] }] },
} as unknown as InspectionResponses;

const node = {
  ask: <Q extends InspectionRequest>({ ask }: Q): InspectionResponses[Q['ask']] => answers[ask as Q['ask']],
};

test('the statuses of all processes are combined, with a reason for each unreachable one', async () => {
  const asked: string[] = [];
  const askOther = async (address: string): Promise<DataProcessReport> => {
    asked.push(address);
    if (address === 'c:1') throw new Error('nothing listens there');
    return { siblings, figures: { differences: 7 } as DataProcessReport['figures'] };
  };
  const view = new DataView({ node, askOther }, () => 0);
  const seen = await view.read(true);
  expect(asked).toEqual(['b:1', 'c:1']);
  expect(seen.processes.map(({ address, figures, problem }) => [address, figures?.differences, problem])).toEqual([
    ['a:1', 2, null],
    ['b:1', 7, null],
    ['c:1', undefined, 'nothing listens there'],
    ['d:1', undefined, null],
  ]);
  // Siblings that several replicas report are listed once.
  expect([seen.siblings, seen.partitions.length]).toEqual([siblings, 1]);
  expect((await view.read(false)).siblings).toBeNull();
});
