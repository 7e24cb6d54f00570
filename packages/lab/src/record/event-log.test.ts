import { CoreRun, type SeenNode } from '@quorate/scenarios/core';
import { beforeAll, describe, expect, test } from 'vitest';
import { readLink } from '../link/lab-link.ts';
import { seedOptionsOf } from '../link/seed-options.ts';
import { EventLog } from './event-log.ts';
import { foldRepeats } from './fold-repeats.ts';
import { bucketsOf, callsAround, stretchesOf, waitsOf } from './lanes.ts';
import { entriesAt } from './log-view.ts';
import { type Call, Recording } from './recording.ts';

const NAMES = ['n1', 'n2', 'n3'];

/** Builds an observation of a node's Raft state. */
const said = (atMs: number, node: string, role: SeenNode['role'], term: number): SeenNode => ({
  ...{ kind: 'node', atMs, node, role, term, vote: undefined, leader: role === 'leader' ? node : undefined },
  ...{ lastIndex: 0, durableIndex: 0, commitIndex: 0, timerAtMs: undefined },
});

const recording = new Recording();
const eventLog = new EventLog(NAMES);
let first: string;
let second: string;

/** In this run the first leader is killed and restarted, and the second is disconnected. */
beforeAll(async () => {
  const run = new CoreRun({
    ...seedOptionsOf(readLink('seed=3&nodes=3')),
    onObservation: (observation) => {
      recording.add([observation], []);
      eventLog.handle(observation);
    },
  });
  await run.advanceTo(2000);
  first = run.leader!;
  run.intervene({ atMs: 2000, kind: 'kill', node: first });
  await run.advanceTo(4000);
  second = run.leader!;
  run.intervene({ atMs: 4000, kind: 'start', node: first });
  run.intervene({ atMs: 5000, kind: 'cut', node: second });
  await run.advanceTo(8000);
  recording.add([], [{ atMs: 8000, digest: run.digest, seen: recording.all.length }]);
});

describe('the event log of a run', () => {
  const texts = (): string[] => eventLog.lines.map(({ text }) => text);

  test('reports the killed leader, its successor and the time without a leader', () => {
    const at = texts().indexOf(`${first}, the leader, is killed.`);
    const after = texts().slice(at + 1);
    expect(after[0]).toMatch(
      /^n\d gets no heartbeat from n\d \(the connection closed, which shortens the election timeout\), and starts a pre-vote/,
    );
    expect(after.find((text) => text.startsWith(`${second} is elected`))).toMatch(
      /is elected leader in term \d+\. At least 2 of 3 nodes voted for it\. The cluster had no leader for \d+ ms\.$/,
    );
    expect(after.some((text) => /^Clients are served again, after .* without a response\.$/.test(text))).toBe(true);
  });

  test('reports that a disconnected leader steps down', () => {
    const after = texts().slice(texts().findIndex((text) => text.startsWith(`${second}, the leader, is disconnected`)));
    expect(after.some((text) => text.startsWith(`${second} steps down: `))).toBe(true);
  });
});

test('the event log reports the loss and the return of the quorum', () => {
  const lost = new EventLog(NAMES);
  const turn = (atMs: number, node: string, state: 'down' | 'running'): void =>
    lost.handle({ kind: 'process', atMs, node, state, why: 'is killed' });
  turn(10, 'n1', 'down');
  turn(20, 'n2', 'down');
  turn(30, 'n1', 'running');
  expect(lost.lines.map(({ atMs, text }) => [atMs, text])).toEqual([
    [10, 'n1 is killed.'],
    [20, 'n2 is killed.'],
    [20, 'Only 1 of 3 nodes is running and connected. Writes need a quorum of 2.'],
    [30, 'n1 restarts and recovers from its disk.'],
    [30, '2 of 3 nodes are running and connected again, which is a quorum.'],
  ]);
});

test('the event log reports the length of an outage, not the latency of its last request', () => {
  const outage = new EventLog(NAMES);
  const ask = (id: number, atMs: number): void => outage.handle({ kind: 'call', atMs, id, client: 'c1', text: 'put' });
  const end = (id: number, atMs: number, outcome: 'answered' | 'unknown'): void =>
    outage.handle({ kind: 'return', atMs, id, outcome, answer: '' });
  outage.handle(said(50, 'n1', 'leader', 1));
  ask(1, 100);
  end(1, 110, 'answered');
  ask(2, 200);
  end(2, 8200, 'unknown');
  ask(3, 8300);
  end(3, 10_110, 'answered');
  expect(outage.lines.slice(1).map(({ text }) => text)).toEqual([
    'Clients are served, after 10 ms without a response.',
    'A request fails after 8.0 s. Its outcome is unknown.',
    'Clients are served again, after 10.0 s without a response.',
  ]);
});

test('a power loss closes no connections, so followers wait for their election timeout', () => {
  const crash = new EventLog(NAMES);
  crash.handle({ ...said(10, 'n2', 'follower', 1), leader: 'n1' });
  crash.handle({ kind: 'process', atMs: 20, node: 'n1', state: 'down', why: '', reason: 'power-loss' });
  crash.handle(said(700, 'n2', 'pre-candidate', 1));
  expect(crash.lines.map(({ text }) => text)).toEqual([
    'n1 loses power.',
    'n2 gets no heartbeat from n1 (its election timeout expired), and starts a pre-vote.',
  ]);
});

test('a brief pause of the leader does not count towards a later time without a leader', () => {
  const moment = new EventLog(NAMES);
  moment.handle(said(50, 'n1', 'leader', 1));
  moment.handle({ kind: 'process', atMs: 100, node: 'n1', state: 'paused', why: 'is paused' });
  moment.handle({ kind: 'process', atMs: 150, node: 'n1', state: 'running', why: 'is resumed' });
  moment.handle({ kind: 'call', atMs: 160, id: 1, client: 'c1', text: 'put' });
  moment.handle({ kind: 'return', atMs: 170, id: 1, outcome: 'answered', answer: '' });
  moment.handle({ kind: 'process', atMs: 2000, node: 'n1', state: 'down', why: 'is killed' });
  moment.handle(said(2300, 'n2', 'leader', 2));
  expect(moment.lines.at(-2)?.text).toBe('n1, the leader, is killed.');
  expect(moment.lines.at(-1)?.leaderlessMs).toBe(300);
});

test('repeated events are collapsed until something else happens', () => {
  const vain = new EventLog(NAMES);
  for (const atMs of [10, 20, 30]) {
    for (const node of ['n2', 'n3']) {
      vain.handle(said(atMs, node, 'follower', 1));
      vain.handle(said(atMs, node, 'pre-candidate', 1));
    }
  }
  vain.handle({ kind: 'process', atMs: 40, node: 'n1', state: 'down', why: 'is killed' });
  vain.handle(said(50, 'n2', 'follower', 1));
  vain.handle(said(50, 'n2', 'pre-candidate', 1));
  expect(foldRepeats(vain.lines).map(({ sentence, times }) => [sentence.atMs, times])).toEqual([
    [10, 3],
    [10, 3],
    [40, 1],
    [50, 1],
  ]);
});

test('a leader with a successor is marked as stale', () => {
  const two = new Recording();
  two.add([said(10, 'n1', 'leader', 1), said(20, 'n2', 'leader', 2)], []);
  const isStaleLeader = (name: string, atMs: number): boolean => two.nodeAt(name, atMs, NAMES).isStaleLeader;
  expect([isStaleLeader('n1', 10), isStaleLeader('n1', 20), isStaleLeader('n2', 20)]).toEqual([false, true, false]);
});

test('the event log reports a replaced disk', () => {
  const eventLog = new EventLog(NAMES);
  const fault = { kind: 'new-disk', atMs: 10, forMs: 5, nodes: ['n2'] } as const;
  for (const phase of ['begins', 'ends'] as const) eventLog.handle({ kind: 'fault', atMs: 10, phase, fault, place: 0 });
  expect(eventLog.lines.map(({ text }) => text)).toEqual(['n2 gets a new, empty disk.']);
});

describe('the timeline of a run', () => {
  test('shows when a node was leader and when it was down', () => {
    const viewState = stretchesOf(recording, first, NAMES).map(({ look }) => look);
    expect(viewState.indexOf('down', 1)).toBe(viewState.indexOf('leader') + 1);
    const down = stretchesOf(recording, first, NAMES).find(({ look, fromMs }) => look === 'down' && fromMs > 0);
    expect([down?.fromMs, down?.toMs]).toEqual([2000, 4000]);
  });

  test('merges overlapping waits, and extends a pending one to the end', () => {
    const call = (atMs: number, endMs?: number): Call => ({
      begun: { kind: 'call', atMs, id: 0, client: 'c1', text: '' },
      ended: endMs === undefined ? undefined : { kind: 'return', atMs: endMs, id: 0, outcome: 'answered', answer: '' },
    });
    expect(waitsOf([call(0, 10), call(100, 900), call(800, 1200), call(2000)], 3000)).toEqual([
      [100, 1200],
      [2000, 3000],
    ]);
  });

  test('can list only the requests before a given time', () => {
    const begun = callsAround(recording.calls, 3000, 4, 0).map((call) => call.begun.atMs);
    expect(begun).toHaveLength(4);
    expect(Math.max(...begun)).toBeLessThanOrEqual(3000);
  });

  test('counts each finished request once', () => {
    const buckets = bucketsOf(recording.calls, 8000, 10);
    const ended = recording.calls.filter((call) => call.ended !== undefined).length;
    expect(buckets.reduce((sum, { answered, failed }) => sum + answered + failed, 0)).toBe(ended);
  });
});

test('a later write replaces the conflicting entries of a log', () => {
  const write = (atMs: number, ...entries: [index: number, term: number][]) =>
    ({
      kind: 'written',
      atMs,
      node: 'n1',
      entries: entries.map(([index, term]) => ({ index, term, text: '' })),
    }) as const;
  const writes = [write(1, [1, 1], [2, 1], [3, 1]), write(5, [2, 2])];
  const terms = (atMs: number): number[][] =>
    [...entriesAt(writes, atMs, 1, 9).values()].map(({ index, term }) => [index, term]).sort();
  expect(terms(4)).toEqual([
    [1, 1],
    [2, 1],
    [3, 1],
  ]);
  expect(terms(5)).toEqual([
    [1, 1],
    [2, 2],
  ]);
});

test('a cluster of one node is described in the singular', async () => {
  const log = new EventLog(['n1']);
  const run = new CoreRun({ ...seedOptionsOf(readLink('nodes=1')), onObservation: (each) => log.handle(each) });
  run.intervene({ atMs: 1000, kind: 'kill', node: 'n1' });
  await run.advanceTo(2000);
  expect(log.lines.map(({ text }) => text)).toContain('The only node is not running. Writes need a quorum of 1.');
});
