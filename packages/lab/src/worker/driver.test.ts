import { CoreRun } from '@quorate/scenarios/core';
import { expect, test } from 'vitest';
import { readLink } from '../link/lab-link.ts';
import { seedOptionsOf } from '../link/seed-options.ts';
import { Recording } from '../record/recording.ts';
import { Driver } from './driver.ts';
import type { FromWorker, Slice } from './protocol.ts';

const LINK = readLink('seed=3&nodes=3&do=kill.n1@700');

/** Drives a run to `untilMs`, and appends its observations to `known`. */
async function recorded(untilMs: number, known = new Recording()): Promise<Recording> {
  const recording = known;
  const before = known.untilMs;
  const { promise: reached, resolve: arrived } = Promise.withResolvers<void>();
  const driver = new Driver((message: FromWorker) => {
    const { observations, steps } = message as Slice;
    recording.add(
      observations,
      steps.filter(({ atMs }) => atMs > before),
    );
    if (recording.untilMs >= untilMs) arrived();
  });
  driver.handle({ kind: 'begin', run: 1, link: LINK, known: known.all.length, knownMs: before });
  driver.handle({ kind: 'advance', untilMs });
  await reached;
  return recording;
}

test("the worker's digests equal those of a direct run", async () => {
  const recording = await recorded(1500);
  const run = new CoreRun(seedOptionsOf(LINK));
  for (const atMs of [10, 700, 710, 1500]) {
    await run.advanceTo(atMs);
    expect(recording.digestAt(atMs)).toBe(run.digest);
  }
});

test('there is no digest for a time that is not recorded yet', async () => {
  expect((await recorded(100)).digestAt(110)).toBeUndefined();
});

test('a run that continues a known prefix equals a complete run', async () => {
  const whole = await recorded(1200);
  const continued = await recorded(1200, whole.until(500));
  expect(continued.all).toEqual(whole.all);
  expect(continued.steps).toEqual(whole.steps);
});

test("a recording has each node's state at any time", async () => {
  const recording = await recorded(1500);
  const names = ['n1', 'n2', 'n3'];
  const at = (atMs: number): string[] => names.map((name) => recording.nodeAt(name, atMs, names).process);
  expect([at(690), at(700)]).toEqual([
    ['running', 'running', 'running'],
    ['down', 'running', 'running'],
  ]);
});
