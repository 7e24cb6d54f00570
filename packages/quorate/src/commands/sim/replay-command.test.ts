import { readLink, seedOptionsOf } from '@quorate/lab';
import type { SeedOptions } from '@quorate/scenarios/core';
import { expect, test } from 'vitest';
import { labCommandFor } from './replay-command.ts';

const RUN: SeedOptions = { seed: '0x0000000000000007', nodes: 3, seconds: 10, families: ['kill', 'partition'] };

test('a run of a seed is opened in the lab by a command that leads to the same run', () => {
  const command = labCommandFor(RUN)!;
  const [, hash] = /^quorate lab '(.+)'$/.exec(command)!;
  expect(seedOptionsOf(readLink(hash!))).toMatchObject(RUN);
});

test('what was laid down in a file is in no link', () => {
  expect(labCommandFor({ ...RUN, faults: [] })).toBeUndefined();
  expect(labCommandFor({ ...RUN, scenario: {} })).toBeUndefined();
});
