/** The first page, which answers whether anything is wrong. */
import { setTimeout as sleep } from 'node:timers/promises';
import { attach, Inspection } from '@quorate/engines/internal';
import { failureOf, type Section } from '../../section.ts';
import type { Block, Params, Row, Stat, Table, Value } from '../../views.ts';
import { pageBy } from '../paging.ts';
import { badge, counted, errorExcerpt, group, link, notice } from '../values.ts';
import type { Check, Finding, Symptom } from './checks.ts';

/** A request waits this long for the checks. Slower ones continue, and a later request shows their result. */
const WAIT_MS = 4000;

/** Each adds up the problems of some kinds. It links to the only one, or to the list of them. */
const FIGURES: readonly { readonly label: string; readonly kinds: readonly Symptom['kind'][] }[] = [
  { label: 'Dead letters', kinds: ['dead-letters'] },
  { label: 'Stuck', kinds: ['stuck', 'stalled'] },
  { label: 'Failed runs', kinds: ['failed'] },
  { label: 'Failing', kinds: ['failing'] },
  { label: 'Held up', kinds: ['late', 'paused'] },
];
const MEMBERS_FIGURE = { label: 'Unhealthy members', kinds: ['unhealthy'] } as const;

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
      const inspection = new Inspection(attach(shared, 'dashboard'));
      let previous: Promise<void> | undefined;
      for (const result of results) {
        // One at a time, because the pool is the application's. Members also respond while there is no leader.
        result.pending ??= update(result, inspection, result.check.section === 'members' ? undefined : previous);
        previous = result.pending;
      }
      await Promise.race([Promise.all(results.map(({ pending }) => pending)), sleep(WAIT_MS, 0, { ref: false })]);
      return { title: 'Overview', blocks: blocksOf(results, params) };
    },
  };
}

async function update(result: Result, inspection: Inspection, after: Promise<void> | undefined): Promise<void> {
  await after;
  try {
    result.findings = await result.check.run(inspection);
    result.failure = undefined;
  } catch (error) {
    result.findings = undefined;
    result.failure = failureOf(error);
  }
  result.pending = undefined;
}

interface Listed {
  readonly check: Check;
  readonly finding: Finding;
  readonly symptom: Symptom;
}

function blocksOf(results: readonly Result[], params: Params): Block[] {
  const problems = results
    .flatMap(({ check, findings = [] }) =>
      findings.flatMap((finding) => finding.symptoms.map((symptom): Listed => ({ check, finding, symptom }))),
    )
    .sort((a, b) => Number(a.symptom.severity === 'warning') - Number(b.symptom.severity === 'warning'));
  const unchecked = results.filter(({ failure, pending }) => failure !== undefined || pending !== undefined);
  const blocks: Block[] = [];
  if (problems.length > 0) {
    const text = `${counted(problems.length, 'problem')} need${problems.length === 1 ? 's' : ''} attention.`;
    blocks.push(notice(text, toneOf(problems[0]!.symptom)));
  }
  if (unchecked.length > 0) {
    const names = [...new Set(unchecked.map(({ check }) => check.section))].join(', ');
    blocks.push(notice(`Not checked: ${names} (${unchecked[0]!.failure ?? 'no response yet'}).`, 'warning'));
  }
  if (blocks.length === 0) blocks.push(notice('Nothing needs attention.', 'good'));
  const figures = results.some(({ check }) => check.section === 'members') ? [...FIGURES, MEMBERS_FIGURE] : FIGURES;
  const problemsOf = ({ kinds }: (typeof figures)[number]): Listed[] =>
    problems.filter(({ symptom }) => kinds.some((kind) => kind === symptom.kind));
  const selected = figures.find(({ label }) => label === params['figure']);
  const stats = figures.map((figure) => ({
    ...statOf(figure.label, problemsOf(figure), unchecked.length > 0),
    ...(figure === selected && { isSelected: true, to: {} }),
  }));
  blocks.push({ kind: 'stats', stats });
  if (selected !== undefined)
    return [...blocks, { ...problemsTable(problemsOf(selected), params), title: `Problems: ${selected.label}` }];
  if (problems.length > 0) blocks.push(problemsTable(problems, params));
  const healthy = healthyTable(results, params);
  // An empty table would claim that nothing is in use.
  return healthy.rows.length === 0 && problems.length + unchecked.length > 0 ? blocks : [...blocks, healthy];
}

const toneOf = ({ severity }: Symptom): 'bad' | 'warning' => (severity === 'error' ? 'bad' : 'warning');

function statOf(label: string, problems: readonly Listed[], isIncomplete: boolean): Stat {
  const [first] = problems;
  if (first === undefined) return { label, value: isIncomplete ? null : { kind: 'count', count: 0 } };
  const count = problems.reduce((sum, { symptom }) => sum + symptom.count, 0);
  const isCapped = problems.some(({ symptom }) => symptom.isCapped === true);
  const to = problems.length > 1 ? { figure: label } : { section: first.check.section, ...first.symptom.to };
  return { label, value: { kind: 'count', count, isCapped, tone: toneOf(first.symptom) }, to };
}

function problemCell(section: string, symptom: Symptom): Value {
  const { message, count, isCapped, kept = count } = symptom;
  const problem = { ...badge(message, toneOf(symptom)), to: { section, ...symptom.to } };
  if (kept >= count) return problem;
  return group(problem, `${(count - kept).toLocaleString('en')}${isCapped ? '+' : ''} no longer kept`);
}

function problemsTable(problems: readonly Listed[], params: Params): Table {
  const { items, footer } = pageBy('page', problems, params);
  return {
    kind: 'table',
    title: 'Problems',
    isSummary: true,
    columns: ['Name', 'Problem', 'Type', 'Error or state'],
    rows: items.map(({ check: { section, noun }, finding: { name, state }, symptom }) => ({
      id: JSON.stringify([section, name, symptom.kind, symptom.message.replace(/[\d,+]/g, '')]),
      cells: [
        link(name, { section, ...symptom.to }),
        problemCell(section, symptom),
        noun,
        errorExcerpt(symptom.error) ?? state,
      ],
    })),
    empty: { title: 'No problems' },
    ...footer,
  };
}

function healthyTable(results: readonly Result[], params: Params): Table {
  // What was healthy at an earlier check may no longer be.
  const current = results.filter(({ pending }) => pending === undefined);
  const rows = current.flatMap(({ check: { section, noun }, findings = [] }) =>
    findings
      .filter(({ symptoms }) => symptoms.length === 0)
      .map(
        ({ name, to, state }): Row => ({
          id: `${section} ${name}`,
          cells: [link(name, { section, ...to }), noun, state],
        }),
      ),
  );
  const { items, footer } = pageBy('healthy', rows, params);
  return {
    kind: 'table',
    title: 'Healthy',
    isSummary: true,
    columns: ['Name', 'Type', 'State'],
    rows: items,
    empty: { title: 'Nothing to show', hint: 'Queues, workflows and the other features appear once they are used.' },
    ...footer,
  };
}
