import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { ClusterTrial } from './cluster/cluster-trial.ts';
import { measured } from './cluster/measured.fixture.ts';
import { measuredData } from './data/measured.fixture.ts';
import type { Result } from './experiment.ts';
import type { RulesTrial } from './rules/rules-trial.ts';
import { type Experiment, STEPS, stepIn } from './steps.ts';

const REPOSITORY = new URL('../../../../', import.meta.url);

const opened = async (id: string): Promise<Experiment> => (await stepIn(`#${id}`)!.load()).experiment;

/** What the page finds with these levers, and the words of the answer that is right there. */
async function tried(
  id: string,
  ...values: readonly number[]
): Promise<Result & { readonly right: string | undefined }> {
  const experiment = await opened(id);
  if (experiment.kind === 'rules') throw new Error('a rule can be taken out in a browser only');
  const result = await resultOf(experiment, values);
  return { ...result, right: experiment.question?.answers[result.answer] };
}

function resultOf(experiment: Exclude<Experiment, RulesTrial>, values: readonly number[]): Result | Promise<Result> {
  switch (experiment.kind) {
    case 'trial':
      return experiment.run(...values);
    case 'cluster':
      return measured(experiment, values[0]!);
    case 'data':
      return measuredData(experiment, values[0]!);
  }
}

/** The numbers that the page shows. */
const numbers = ({ figures }: Result): readonly number[] =>
  figures.map(([value]) => Number.parseFloat(value.replace(',', '')));

describe('of the experiments', () => {
  test('1: short patience calls the living dead, and long patience notices a death late', async () => {
    const [short, long] = [await tried('1', 1.5), await tried('1', 5)];
    expect([short.right, long.right]).toEqual(['Many times', 'Never']);
    expect(numbers(long)[1]! - numbers(short)[1]!).toBeCloseTo(3.5);
  });

  test('2: whoever loses patience first follows a dead leader, and nobody notices a dead follower', async () => {
    expect((await tried('2', 0)).right).toMatch(/^Whoever runs out of patience/);
    expect((await tried('2', 1)).said).toMatch(/still leads/);
  });

  test('3: three of five go on, and two of five answer nobody', async () => {
    expect((await tried('3', 1)).right).toMatch(/^They go on/);
    expect((await tried('3', 2)).right).toBe('They wait, and answer nobody');
  });

  test('4: what one machine has saved can be lost, and what two have cannot', async () => {
    const [one, two] = [await tried('4', 0), await tried('4', 1)];
    expect([one.right, two.right]).toEqual(['The last few', 'None']);
    expect(numbers(two)[1]).toBeGreaterThan(30);
  });

  test('5: a leader that stood still believes in itself when it wakes up, wants to write, and cannot', async () => {
    const asleep = await tried('5', 0);
    expect(asleep.right).toBe('No: both believe it, but only one can write');
    const [bothS, wanted, written] = numbers(asleep);
    expect([bothS! > 0.3, wanted! > 0, written]).toEqual([true, true, 0]);
    expect((await tried('5', 1)).right).toBe('No: only one believes that it leads');
  });

  test('5: a leader that sleeps while another is chosen is not said to have been awake', async () => {
    const trial = (await opened('5')) as ClusterTrial;
    const act: ClusterTrial['options'][number]['act'] = ({ leader }) => [{ kind: 'pause', node: leader }];
    const found = await measured({ ...trial, options: [{ text: 'stand still', act }] }, 0);
    expect([found.said, numbers(found)]).toEqual([expect.stringContaining('chosen meanwhile'), [0]]);
  });

  test('6: by slow clocks an answer comes before its question, and by counting never', async () => {
    expect([(await tried('6', 5)).right, (await tried('6', 1)).right]).toEqual(['Ben’s answer', 'Ann’s question']);
  });

  test('7: the last list that was saved loses changes, and merged changes are all kept', async () => {
    expect((await tried('7', 0)).right).toMatch(/^It is gone/);
    expect((await tried('7', 1)).right).toMatch(/^The app asks/);
    expect((await tried('7', 2)).right).toMatch(/^It stays/);
  });

  test('8: news reaches a hundred machines in some seconds, and a thousand in a few more', async () => {
    const [hundred, thousand] = [await tried('8', 4), await tried('8', 7)];
    expect(hundred.right).toBe('Less than 10');
    expect(numbers(thousand)[0]).toBeLessThan(2 * numbers(hundred)[0]!);
  });

  test('9: a fourth cache moves three quarters of all keys by the remainder, and a quarter on a ring', async () => {
    const found = await tried('9', 3);
    expect(found.right).toBe('Three quarters');
    expect(numbers(found)).toEqual([75, 25]);
  });

  test('10: a second try helps, and a third keeps a server down that would have come back', async () => {
    expect((await tried('10', 3)).right).toBe('No, far fewer');
    const share = async (tries: number): Promise<number> => numbers(await tried('10', tries))[0]!;
    expect(await share(1)).toBeGreaterThan(80);
    expect(await share(2)).toBeGreaterThan(await share(1));
    expect(await share(3)).toBeLessThan(30);
  });

  test('11: a lock does not stop who has slept for longer than it lasts, and a number does', async () => {
    const [long, short] = [await tried('11', 15), await tried('11', 5)];
    expect(long.right).toMatch(/^It writes/);
    expect([long, short].map(({ figures }) => figures.map(([value]) => value))).toEqual([
      ['Lost', 'Kept'],
      ['Kept', 'Kept'],
    ]);
  });
});

describe('of the eight things that are not true', () => {
  test('13: some answers are lost, so some customers pay twice, unless each payment has a key', async () => {
    const found = await tried('13', 5);
    expect(found.right).toBe('About 50');
    expect(numbers(found)[1]).toBe(0);
  });

  test('14: fifty questions one after the other cross the Atlantic fifty times', async () => {
    const found = await tried('14', 80);
    expect(found.right).toBe('About 4 seconds');
    expect(numbers(found)).toEqual([4, 130]);
  });

  test('15: ten differences among five thousand entries cost less than a kilobyte', async () => {
    const found = await tried('15', 10);
    expect(found.right).toBe('Less than 1 kB');
    expect(numbers(found)[1]).toBe(10);
  });

  test('16: a checksum finds accidents, and no person', async () => {
    expect(numbers(await tried('16', 0))).toEqual([0, 1000]);
    expect(numbers(await tried('16', 1))).toEqual([1000, 1000]);
  });

  test('17: a list of addresses is half wrong after a week, and a catalogue is right', async () => {
    const found = await tried('17', 1);
    expect(found.right).toBe('About half');
    expect(numbers(found)[1]).toBe(0);
  });

  test('18: two restarts at a time stop a cluster of three, and one after the other does not', async () => {
    expect((await tried('18', 0)).right).toMatch(/^Nobody answers/);
    expect((await tried('18', 1)).right).toMatch(/^Nothing/);
  });

  test('19: what all tell all grows with the square of their number', async () => {
    const [hundred, twice] = [numbers(await tried('19', 100))[0]!, numbers(await tried('19', 200))[0]!];
    expect(twice / hundred).toBeCloseTo(4, 1);
  });

  test('20: one slow line of ten makes everything slow, unless the quicker of two is asked', async () => {
    const found = await tried('20', 500);
    expect(found.right).toBe('About 60 ms');
    expect(numbers(found)[1]).toBeLessThan(15);
  });
});

describe('of data without a leader', () => {
  test('21: whoever joins gets its share, and little else moves', async () => {
    const found = await tried('21', 0);
    expect(found.right).toBe('About a sixth');
    expect(Math.abs(numbers(found)[0]! - 100 / 6)).toBeLessThan(2);
  });

  test('22: colours that were chosen on two sides of a cut are both kept, and otherwise the later one', async () => {
    const [both, one] = [await tried('22', 0), await tried('22', 1)];
    expect([both.right, one.right]).toEqual(['Both, until somebody chooses again', 'The one that was chosen last']);
    expect([numbers(both), numbers(one)]).toEqual([
      [2, 5],
      [1, 5],
    ]);
  });

  test('23: others keep what is meant for those that are away, and hand it over', async () => {
    const found = await tried('23', 0);
    expect(found.right).toMatch(/^Others keep it/);
    expect(numbers(found)).toEqual([2, 3]);
  });

  test('24: whoever comes back gets what it lacks, with its memory and without', async () => {
    for (const taken of [0, 1]) {
      const found = await tried('24', taken);
      expect(found.right).toMatch(/^Yes: it compares/);
      expect(numbers(found)[0]).toBe(3);
    }
  });
});

describe('of the trade-offs', () => {
  test('more signs of life cost messages, and more patience costs time', async () => {
    const [usual, often, patient] = [
      await tried('timeouts', 1, 2),
      await tried('timeouts', 0.1, 2),
      await tried('timeouts', 1, 5),
    ].map(numbers);
    expect(often![2]).toBe(10 * usual![2]!);
    expect(patient![0]).toBe(0);
    expect(patient![1]).toBeGreaterThan(usual![1]!);
  });

  test('reads are never old when reads and writes meet, and then a copy less may be down', async () => {
    expect(numbers(await tried('quorums', 3, 2, 2))).toEqual([0, 1]);
    const [old, down] = numbers(await tried('quorums', 3, 1, 1));
    expect([old! > 5, down]).toEqual([true, 2]);
  });

  test('the trade-offs speak of one as of one, and say so when there are fewer copies than are asked for', async () => {
    expect((await tried('places', 0)).said).toMatch(/^With one place each/);
    expect((await tried('quorums', 3, 2, 2)).said).toMatch(/with 1 copy down, writes with 1\.$/);
    expect((await tried('quorums', 2, 7, 1)).said).toMatch(/^With N 2, R 2 .* R and W cannot be more than N\.$/);
  });

  test('many places on the ring even out the caches', async () => {
    expect(numbers(await tried('places', 0))[0]).toBeGreaterThan(1.5);
    expect(numbers(await tried('places', 8))[0]).toBeLessThan(1.15);
  });

  test('retries are best against lost answers, worst against a pause, and bounded by a guard', async () => {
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
    // People read what is short.
    expect(situation.split(' ').length).toBeLessThanOrEqual(65);
    expect(why.split(' ').length).toBeLessThanOrEqual(65);
  });

  test('has an address of its own, and any other address shows them all', () => {
    expect(new Set(STEPS.map(({ id }) => id)).size).toBe(STEPS.length);
    expect([stepIn('#1')?.id, stepIn(''), stepIn('#99')]).toEqual(['1', undefined, undefined]);
  });
});
