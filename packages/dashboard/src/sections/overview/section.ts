/** The first page, which answers whether anything is wrong. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Section, Shared } from '../../section.ts';
import type { Block, Params, Row, Stat, Value } from '../../views.ts';
import { pageOf } from '../paging.ts';
import { badge, counted, link } from '../values.ts';
import { type Check, COUNT_MAX, type Finding } from './checks.ts';

/** A request waits this long for the checks. Slower ones continue, and a later request shows their result. */
const WAIT_MS = 4000;
/** How many findings without a problem are listed for each check. */
const HEALTHY_MAX = 5;

interface Result {
  readonly check: Check;
  /** The last findings, which may be old. Undefined if there are none, because the check has failed or is slow. */
  findings?: readonly Finding[] | undefined;
  failure?: string | undefined;
  pending?: Promise<void> | undefined;
}

export function overviewSection(checks: readonly Check[]): Section {
  const results = checks.map((check): Result => ({ check }));
  return {
    id: 'overview',
    title: 'Overview',
    async view(shared, params) {
      let previous: Promise<void> | undefined;
      for (const result of results) {
        // One at a time, because the pool is the application's. Members also respond while there is no leader.
        result.pending ??= update(result, shared, result.check.section === 'members' ? undefined : previous);
        previous = result.pending;
      }
      await Promise.race([Promise.all(results.map(({ pending }) => pending)), sleep(WAIT_MS, 0, { ref: false })]);
      return { title: 'Overview', blocks: blocksOf(results, params) };
    },
  };
}

async function update(result: Result, shared: Shared, after: Promise<void> | undefined): Promise<void> {
  await after;
  try {
    [result.findings, result.failure] = [await result.check.run(shared), undefined];
  } catch (error) {
    // The message may hold credentials. The section's own view shows it without them.
    const isDenied = Object(error).reason === 'permission-denied';
    [result.findings, result.failure] = [undefined, isDenied ? 'permission denied' : 'the request failed'];
  }
  result.pending = undefined;
}

const hasProblem = ({ fault, warning }: Finding): boolean => Boolean(fault || warning);

function blocksOf(results: readonly Result[], params: Params): Block[] {
  const problems = results
    .flatMap(({ check, findings = [] }) => findings.filter(hasProblem).map((finding) => ({ check, finding })))
    .sort((a, b) => Number(!a.finding.fault) - Number(!b.finding.fault));
  const unchecked = results.filter(({ failure, pending }) => failure !== undefined || pending !== undefined);
  const blocks: Block[] = [];
  if (problems.length > 0) {
    const text = `${counted(problems.length, 'problem')} need${problems.length === 1 ? 's' : ''} attention.`;
    blocks.push({ kind: 'notice', tone: problems[0]!.finding.fault ? 'bad' : 'warning', text });
  }
  if (unchecked.length > 0) {
    const names = unchecked.map(({ check }) => check.section).join(', ');
    const text = `Not checked: ${names} (${unchecked[0]!.failure ?? 'no response yet'}).`;
    blocks.push({ kind: 'notice', tone: 'warning', text });
  }
  if (blocks.length === 0) blocks.push({ kind: 'notice', tone: 'good', text: 'Nothing needs attention.' });
  const labels = [...new Set(results.map(({ check }) => check.figure))];
  blocks.push({ kind: 'stats', stats: labels.map((label) => statOf(label, results)) });
  if (problems.length > 0) {
    const { items, footer } = pageOf(problems, params, ({ finding }) => [finding.name]);
    const rows = items.map(({ check, finding }) => rowOf(check, finding));
    const columns = ['Name', 'Problem', 'Type', 'State'];
    blocks.push({
      kind: 'table',
      title: 'Problems',
      isSummary: true,
      columns,
      rows,
      empty: { title: 'No problems' },
      ...footer,
    });
  }
  const healthy = results.map(({ check, findings = [] }) =>
    findings.filter((finding) => !hasProblem(finding)).map((finding) => rowOf(check, finding)),
  );
  const rows = healthy.flatMap((each) => each.slice(0, HEALTHY_MAX));
  const note = rows.length < healthy.flat().length ? `The first ${HEALTHY_MAX} of each type` : undefined;
  const empty = {
    title: 'Nothing to show',
    hint: 'Queues, workflows and the other features appear once they are used.',
  };
  return [
    ...blocks,
    { kind: 'table', title: 'Healthy', isSummary: true, columns: ['Name', 'Type', 'State'], rows, empty, note },
  ];
}

function statOf(label: string, all: readonly Result[]): Stat {
  const results = all.filter(({ check }) => check.figure === label);
  const sum = results.flatMap(({ findings = [] }) => findings).reduce((sum, { count }) => sum + count, 0);
  const affected = results.find(({ findings }) => findings?.some(hasProblem));
  const tone = affected === undefined ? 'neutral' : 'bad';
  const value: Value = { kind: 'count', count: Math.min(sum, COUNT_MAX), isCapped: sum > COUNT_MAX, tone };
  const isUnknown = sum === 0 && results.some(({ findings }) => findings === undefined);
  return { label, value: isUnknown ? null : value, to: { section: (affected ?? results[0]!).check.section } };
}

function rowOf({ section, noun }: Check, { name, to, state, fault, warning }: Finding): Row {
  const problem = fault ? [badge(fault, 'bad')] : warning ? [badge(warning, 'warning')] : [];
  return {
    id: JSON.stringify([section, name, to]),
    cells: [link(name, { ...to, section }), ...problem, noun, state.slice(0, 200)],
  };
}
