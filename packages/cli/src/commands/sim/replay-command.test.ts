import { readLink, seedOptionsOf } from '@quorate/lab';
import type { SeedOptions } from '@quorate/scenarios/core';
import { expect, test } from 'vitest';
import { labCommandFor } from './replay-command.ts';

const RUN: SeedOptions = { seed: '0x0000000000000007', nodes: 3, seconds: 10, families: ['kill', 'partition'] };

test('the lab command reproduces the run of a seed', () => {
  const command = labCommandFor(RUN)!;
  const [, hash] = /^quorate lab '(.+)'$/.exec(command)!;
  expect(seedOptionsOf(readLink(hash!))).toMatchObject(RUN);
});

test('there is no lab command for a run with a fault or scenario file', () => {
  expect(labCommandFor({ ...RUN, faults: [] })).toBeUndefined();
  expect(labCommandFor({ ...RUN, scenario: {} })).toBeUndefined();
});
