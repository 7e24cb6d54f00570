/** Runs the `quorate sim core` command. Its results must not depend on how the run is executed. */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatScenario, runSeed } from '@quorate/scenarios/core';
import { reignsCutShort } from '@quorate/scenarios/mutants';
import { afterAll, describe, expect, test } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-sim-'));
afterAll(() => rmSync(directory, { recursive: true }));

interface Said {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

function sim(...args: readonly string[]): Promise<Said> {
  return new Promise((resolve) => {
    execFile(process.execPath, [COMMAND, 'sim', 'core', ...args], (error, out, err) => {
      resolve({ status: (error?.code as number | undefined) ?? 0, out, err });
    });
  });
}

interface Report {
  readonly seeds: number;
  readonly events: number;
  readonly marks: Readonly<Record<string, number>>;
  readonly runs: readonly { readonly seed: string; readonly digest: string }[];
}

async function report(...args: readonly string[]): Promise<Report> {
  const { out, err } = await sim(...args, '--json');
  expect(err).toBe('');
  return JSON.parse(out) as Report;
}

describe('several worker processes', () => {
  test('give the same results as one, in seed order', async () => {
    const typed = ['--seeds', '5', '--seed', '40', '--seconds', '1'];
    const [one, three] = await Promise.all([report(...typed, '--jobs', '1'), report(...typed, '--jobs', '3')]);
    expect(three.runs).toEqual(one.runs);
    expect(three.runs.map(({ seed }) => Number(seed))).toEqual([40, 41, 42, 43, 44]);
    expect([three.events, three.marks]).toEqual([one.events, one.marks]);
  });
});

test('a seed has the same digest under either name of the simulation', async () => {
  const { runs } = await report(
    '--seeds',
    '1',
    '--seed',
    '7',
    '--nodes',
    '3',
    '--seconds',
    '1',
    '--faults',
    'kill,partition',
  );
  const options = { seed: '7', nodes: 3, seconds: 1, families: ['kill', 'partition'] } as const;
  expect((await runSeed(options)).digest).toBe(runs[0]?.digest);
});

describe('a scenario file', () => {
  const plan = { ...reignsCutShort('7'), seconds: 1 };
  const file = join(directory, 'reigns-cut-short.json');
  writeFileSync(file, formatScenario(plan));

  test('reproduces the run that it describes', async () => {
    const { runs } = await report('--seeds', '1', '--seed', '7', '--scenario', file);
    expect(runs.map(({ digest }) => digest)).toEqual([(await runSeed(plan)).digest]);
  });

  test('that is invalid exits with 2, and the message names the file and the field', async () => {
    const bad = join(directory, 'bad.json');
    writeFileSync(bad, '{"scenario": {"raft": {"electionTimeout": 150}}}');
    const { status, err } = await sim('--scenario', bad);
    expect(err).toContain(
      `${bad}: scenario.raft has the unknown field electionTimeout; valid fields: electionTimeoutMs,`,
    );
    expect(status).toBe(2);
  });
});

describe('a run with a violation', () => {
  /** Every disk loses acknowledged data and no node is left to repair from, which no cluster can survive. */
  const faults = [1200, 1600].map(
    (atMs) => ({ kind: 'bit-flip', atMs, forMs: 300, nodes: ['n1', 'n2', 'n3'] }) as const,
  );
  const file = join(directory, 'all-disks-flip.json');
  const shape = { clients: 1, callers: 1, watchers: 0, lessees: 0, lockers: 0, changesMembers: false };
  writeFileSync(
    file,
    formatScenario({ nodes: 3, seconds: 2, families: [], faults, scenario: { shape, sparesMajority: false } }),
  );

  test('is reported with the command that reproduces it', async () => {
    const { status, out } = await sim('--seeds', '9', '--seed', '2', '--jobs', '2', '--bail', '--scenario', file);
    expect(status).toBe(1);
    const [, seed] = /^--- seed (\S+): 1 violations\n {2}liveness, at/m.exec(out)!;
    const again = `quorate sim core --seeds 1 --seed ${seed} --scenario ${file}`;
    expect(out).toContain(`  to reproduce: ${again}\n`);
    const told = out.slice(out.indexOf('--- seed'), out.indexOf('  to reproduce:'));
    const second = await sim(...again.split(' ').slice(3));
    expect(second.status).toBe(1);
    expect(second.out.startsWith(told)).toBe(true);
  });
});
