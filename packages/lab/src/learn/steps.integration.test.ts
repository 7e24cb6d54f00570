import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { ClusterExperiment } from './cluster/cluster-experiment.ts';
import { measured } from './cluster/measured.fixture.ts';
import { measuredData } from './data/measured.fixture.ts';
import type { Result } from './experiment.ts';
import type { RulesExperiment } from './rules/rules-experiment.ts';
import { type Experiment, STEPS, stepIn } from './steps.ts';
import { runTransfer } from './transfer/transfer-run.ts';

const REPOSITORY = new URL('../../../../', import.meta.url);

const opened = async (id: string): Promise<Experiment> => (await stepIn(`#${id}`)!.load()).experiment;

/** Runs an experiment with these control values. Returns its result and the text of the correct answer. */
async function tried(
  id: string,
  ...values: readonly number[]
): Promise<Result & { readonly right: string | undefined }> {
  const experiment = await opened(id);
  if (experiment.kind === 'rules') throw new Error('disabling a rule needs the browser build of the worker');
  const result = await resultOf(experiment, values);
  return { ...result, right: experiment.question?.answers[result.answer] };
}

function resultOf(
  experiment: Exclude<Experiment, RulesExperiment>,
  values: readonly number[],
): Result | Promise<Result> {
  switch (experiment.kind) {
    case 'trial':
      return experiment.run(...values);
    case 'cluster':
      return measured(experiment, values[0]!);
    case 'data':
      return measuredData(experiment, values[0]!);
    case 'transfer':
      return runTransfer(experiment.faultOf(...values)).then(experiment.read);
  }
}

/** Parses the key numbers of a result. */
const numbers = ({ figures }: Result): readonly number[] =>
  figures.map(([value]) => Number.parseFloat(value.replace(',', '')));

describe('the experiments', () => {
  test('1: a short timeout causes false alarms, and a long one detects a failure late', async () => {
    const [short, long] = [await tried('1', 1.5), await tried('1', 5)];
    expect([short.right, long.right]).toEqual(['Many times', 'Never']);
    expect(numbers(long)[1]! - numbers(short)[1]!).toBeCloseTo(3.5);
  });

  test('2: the first follower to time out replaces a dead leader, and a dead follower changes nothing', async () => {
    expect((await tried('2', 0)).right).toMatch(/^The first node whose election timeout expires/);
    expect((await tried('2', 1)).summary).toMatch(/is still the leader/);
  });

  test('3: three of five nodes keep serving, and two of five do not', async () => {
    expect((await tried('3', 1)).right).toMatch(/^They continue/);
    expect((await tried('3', 2)).right).toBe('They serve neither reads nor writes');
  });

  test('4: asynchronous replication loses acknowledged writes, and semi-synchronous replication does not', async () => {
    const [one, two] = [await tried('4', 0), await tried('4', 1)];
    expect([one.right, two.right]).toEqual(['The last few', 'None']);
    expect(numbers(two)[1]).toBeGreaterThan(30);
  });

  test('5: a resumed leader still acts as leader, but commits nothing', async () => {
    const asleep = await tried('5', 0);
    expect(asleep.right).toBe('No: both act as leader, but only one can commit');
    const [bothS, wanted, written] = numbers(asleep);
    expect([bothS! > 0.3, wanted! > 0, written]).toEqual([true, true, 0]);
    expect((await tried('5', 1)).right).toBe('No: only one considers itself leader');
  });

  test('5: a leader that stays paused does not count as a second leader', async () => {
    const experiment = (await opened('5')) as ClusterExperiment;
    const act: ClusterExperiment['options'][number]['act'] = ({ leader }) => [{ kind: 'pause', node: leader }];
    const found = await measured({ ...experiment, options: [{ text: 'pause', act }] }, 0);
    expect([found.summary, numbers(found)]).toEqual([expect.stringContaining('elected meanwhile'), [0]]);
  });

  test('6: a slow wall clock orders an answer before its question', async () => {
    expect([(await tried('6', 5)).right, (await tried('6', 1)).right]).toEqual(['Ben’s answer', 'Ann’s question']);
  });

  test('7: last writer wins loses edits, and a CRDT set keeps them all', async () => {
    expect((await tried('7', 0)).right).toMatch(/^It is lost/);
    expect((await tried('7', 1)).right).toMatch(/^The app asks/);
    expect((await tried('7', 2)).right).toMatch(/^It stays/);
  });

  test('8: gossip reaches 100 nodes in seconds, and 1,000 in less than twice the time', async () => {
    const [hundred, thousand] = [await tried('8', 4), await tried('8', 7)];
    expect(hundred.right).toBe('Less than 10');
    expect(numbers(thousand)[0]).toBeLessThan(2 * numbers(hundred)[0]!);
  });

  test('9: a fourth cache moves three quarters of the keys with modulo hashing, and a quarter with a ring', async () => {
    const found = await tried('9', 3);
    expect(found.right).toBe('Three quarters');
    expect(numbers(found)).toEqual([75, 25]);
  });

  test('10: a second attempt helps, and a third causes a retry storm', async () => {
    expect((await tried('10', 3)).right).toBe('No, far fewer');
    const share = async (tries: number): Promise<number> => numbers(await tried('10', tries))[0]!;
    expect(await share(1)).toBeGreaterThan(80);
    expect(await share(2)).toBeGreaterThan(await share(1));
    expect(await share(3)).toBeLessThan(30);
  });

  test('11: a pause longer than the lease defeats a lock, but not a fencing token', async () => {
    const [long, short] = [await tried('11', 15), await tried('11', 5)];
    expect(long.right).toMatch(/^It overwrites/);
    expect([long, short].map(({ figures }) => figures.map(([value]) => value))).toEqual([
      ['Lost', 'Kept'],
      ['Kept', 'Kept'],
    ]);
  });
});

describe('the eight fallacies', () => {
  test('13: lost responses cause double payments, unless each has an idempotency key', async () => {
    const found = await tried('13', 5);
    expect(found.right).toBe('About 50');
    expect(numbers(found)[1]).toBe(0);
  });

  test('14: fifty sequential requests take fifty round trips', async () => {
    const found = await tried('14', 80);
    expect(found.right).toBe('About 4 seconds');
    expect(numbers(found)).toEqual([4, 130]);
  });

  test('15: reconciling ten differences among 5,000 entries takes less than a kilobyte', async () => {
    const found = await tried('15', 10);
    expect(found.right).toBe('Less than 1 kB');
    expect(numbers(found)[1]).toBe(10);
  });

  test('16: a checksum detects corruption but not an attacker', async () => {
    expect(numbers(await tried('16', 0))).toEqual([0, 1000]);
    expect(numbers(await tried('16', 1))).toEqual([1000, 1000]);
  });

  test('17: half of a static address list is wrong after a week, while service discovery stays correct', async () => {
    const found = await tried('17', 1);
    expect(found.right).toBe('About half');
    expect(numbers(found)[1]).toBe(0);
  });

  test('18: two simultaneous restarts stop a cluster of three, and a rolling restart does not', async () => {
    expect((await tried('18', 0)).right).toMatch(/^An outage/);
    expect((await tried('18', 1)).right).toMatch(/^Nothing/);
  });

  test('19: all-to-all heartbeat traffic grows quadratically', async () => {
    const [hundred, twice] = [numbers(await tried('19', 100))[0]!, numbers(await tried('19', 200))[0]!];
    expect(twice / hundred).toBeCloseTo(4, 1);
  });

  test('20: one slow server of ten dominates round robin, but not the power of two choices', async () => {
    const found = await tried('20', 500);
    expect(found.right).toBe('About 60 ms');
    expect(numbers(found)[1]).toBeLessThan(15);
  });
});

describe('leaderless replication', () => {
  test('21: a joining process receives its share, and little else moves', async () => {
    const found = await tried('21', 0);
    expect(found.right).toBe('About a sixth');
    expect(Math.abs(numbers(found)[0]! - 100 / 6)).toBeLessThan(2);
  });

  test('22: concurrent writes become siblings, and sequential writes do not', async () => {
    const [both, one] = [await tried('22', 0), await tried('22', 1)];
    expect([both.right, one.right]).toEqual(['Both, until the next write', 'The one that was written last']);
    expect([numbers(both), numbers(one)]).toEqual([
      [2, 5],
      [1, 5],
    ]);
  });

  test('23: other processes hold writes for unreachable replicas, and hand them off', async () => {
    const found = await tried('23', 0);
    expect(found.right).toMatch(/^Other processes hold it/);
    expect(numbers(found)).toEqual([2, 3]);
  });

  test('24: anti-entropy repairs a process after a partition and after a restart', async () => {
    for (const taken of [0, 1]) {
      const found = await tried('24', taken);
      expect(found.right).toMatch(/^Yes: it compares/);
      expect(numbers(found)[0]).toBe(3);
    }
  });

  test('25: shuffle sharding contains a poison tenant best, and cells contain a bad deployment best', async () => {
    const [poison, release] = [await tried('25', 0, 2), await tried('25', 1, 2)];
    expect(poison.right).toBe('Almost none');
    // In theory, 1/6 of the tenants share a cell, and 1 - C(20, 4) / C(24, 4) share a server with the release.
    const near = (percent: number) => expect.closeTo(percent, -1);
    expect(numbers(poison)).toEqual([100, near(17), expect.closeTo(0, 0)]);
    expect(numbers(release)).toEqual([100, near(17), near(54)]);
  });
});

describe('event streams', () => {
  test('27: a crash repeats or loses events, unless the position commits with the writes', async () => {
    const totals = async (resumes: number): Promise<number[]> =>
      Promise.all([0, 1, 2].map(async (mode) => numbers(await tried('27', mode, 6, resumes))[0]!));
    expect((await tried('27', 0, 6, 0)).right).toBe('More than 100');
    expect({ dies: await totals(0), pauses: await totals(1) }).toEqual({
      dies: [160, 60, 100],
      pauses: [200, 100, 100],
    });
  });
});

describe('the trade-offs', () => {
  test('frequent heartbeats cost messages, and a long timeout delays detection', async () => {
    const [usual, often, patient] = [
      await tried('timeouts', 1, 2),
      await tried('timeouts', 0.1, 2),
      await tried('timeouts', 1, 5),
    ].map(numbers);
    expect(often![2]).toBe(10 * usual![2]!);
    expect(patient![0]).toBe(0);
    expect(patient![1]).toBeGreaterThan(usual![1]!);
  });

  test('overlapping quorums prevent stale reads, but tolerate fewer failures', async () => {
    expect(numbers(await tried('quorums', 3, 2, 2))).toEqual([0, 1]);
    const [old, down] = numbers(await tried('quorums', 3, 1, 1));
    expect([old! > 5, down]).toEqual([true, 2]);
  });

  test('results use the singular for one, and report quorums larger than N', async () => {
    expect((await tried('places', 0)).summary).toMatch(/^With one virtual node each/);
    expect((await tried('quorums', 3, 2, 2)).summary).toMatch(/tolerate 1 replica down, and writes tolerate 1\.$/);
    expect((await tried('quorums', 2, 7, 1)).summary).toMatch(/^With N 2, R 2 .* R and W cannot exceed N\.$/);
  });

  test('virtual nodes even out the load', async () => {
    expect(numbers(await tried('places', 0))[0]).toBeGreaterThan(1.5);
    expect(numbers(await tried('places', 8))[0]).toBeLessThan(1.15);
  });

  test('retries fix lost responses and worsen a pause, and a budget or breaker limits the damage', async () => {
    const share = async (...values: readonly number[]): Promise<number> =>
      numbers(await tried('retries', ...values))[0]!;
    expect(await share(0, 1, 0)).toBeLessThan(98);
    expect(await share(0, 3, 0)).toBe(100);
    expect(await share(2, 3, 0)).toBeLessThan(30);
    expect(await share(2, 3, 1)).toBeGreaterThan(60);
    expect(await share(2, 3, 2)).toBeGreaterThan(80);
  });
});

describe('every experiment', () => {
  test.each(STEPS)('$id: $title', async ({ id }) => {
    const { question, sources, situation, why } = await opened(id);
    for (const { path } of sources) expect(existsSync(new URL(path, REPOSITORY)), path).toBe(true);
    expect(sources.length).toBeGreaterThan(0);
    if (question !== undefined) expect([2, 3, 4]).toContain(question.answers.length);
    // Keep the texts short enough to be read.
    expect(situation.split(' ').length).toBeLessThanOrEqual(65);
    expect(why.split(' ').length).toBeLessThanOrEqual(65);
  });

  test('has a unique URL fragment, and unknown fragments open the overview', () => {
    expect(new Set(STEPS.map(({ id }) => id)).size).toBe(STEPS.length);
    expect([stepIn('#1')?.id, stepIn(''), stepIn('#99')]).toEqual(['1', undefined, undefined]);
  });
});

test('21: processes with equal shares are not described by a range', async () => {
  const { summary } = await tried('21', 0);
  expect(summary).toContain('Each process now stores 64 partitions.');
});
