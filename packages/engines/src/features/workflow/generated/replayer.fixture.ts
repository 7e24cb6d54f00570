/** Records the journals of generated programs, and replays them. A test bundles it to do that on different runtimes. */
import { memory } from '../../../backends/memory/memory.ts';
import { processEnv } from '../../../runtime/process/process-env.ts';
import type { WorkflowHistory } from '../api/replay.ts';
import type { RunData } from '../storage/format/run.ts';
import { runTrial } from './check.fixture.ts';
import { generate } from './generate.fixture.ts';
import { define, type Host } from './interpreter.fixture.ts';
import { QUOTA } from './model-limits.fixture.ts';
import { generationId, RunLog, STREAM } from './observation.fixture.ts';
import type { Block } from './program.fixture.ts';

interface Recording {
  readonly seed: number;
  readonly histories: readonly WorkflowHistory[];
  /** By id, why runs are stuck. */
  readonly stuck: Readonly<Record<string, unknown>>;
}

interface Replayed {
  readonly seed: number;
  readonly id: string;
  /** Null if the replay agrees with the run. One that a race has made stuck must be stuck for the same reason. */
  readonly mismatch: string | null;
  /** What the function has done and learnt. */
  readonly trace: readonly string[];
}

function* childrenIn(node: unknown): Generator<[string, Block]> {
  if (typeof node !== 'object' || node === null) return;
  const { kind, name, body } = node as { kind?: string; name: string; body: Block };
  if (kind === 'child') yield [name, body];
  for (const inner of Object.values(node)) yield* childrenIn(inner);
}

export async function recordAll(count: number): Promise<Recording[]> {
  const recordings: Recording[] = [];
  for (let seed = 1; seed <= count; seed++) {
    const { deployment, runs, disagreement } = await runTrial(generate(seed), seed, 'uninterrupted');
    if (disagreement !== undefined) throw new Error(`seed ${seed}: ${disagreement}`);
    const { world, server, store, client } = deployment;
    const ids = store.jobs.map(({ id }) => (JSON.parse(store.payload(id)!) as RunData).id);
    const reading = server.call(() => Promise.all(ids.map((id) => client.history(id))));
    const stuck = Object.fromEntries(
      runs.filter(({ state }) => state === 'stuck').map((run) => [run.id.split('#')[0], run.outcome]),
    );
    recordings.push({ seed, stuck, histories: await world.settle(reading, 60_000) });
  }
  return recordings;
}

export async function replayAll(recordings: readonly Recording[]): Promise<Replayed[]> {
  await using shared = memory();
  const env = processEnv() as Host['env'];
  const quota = shared.limit('quota', QUOTA);
  const replayed: Replayed[] = [];
  for (const { seed, histories, stuck } of recordings) {
    const program = generate(seed);
    const generations = [program.body, ...program.restarts].map((body, index) => [generationId(index), body] as const);
    const bodies = new Map([...generations, ...childrenIn(program)]);
    const events =
      program.eventName === undefined ? undefined : { name: program.eventName, stream: shared.stream<string>(STREAM) };
    for (const history of histories) {
      const log = new RunLog();
      const host = { env, worker: 0, quota, events, bodies, logOf: () => log, isRepaired: () => false, nowMs: () => 0 };
      const { mismatches } = await define(shared, host).replay([history]);
      const trace = log.traces.flatMap(({ lines }) => lines.map(({ text }) => text));
      const error = mismatches[0]?.error;
      const isExpected = error === stuck[history.id] || String(stuck[history.id]).includes('the redrive has kept');
      replayed.push({ seed, id: history.id, mismatch: isExpected ? null : (error ?? 'it is not stuck'), trace });
    }
  }
  return replayed;
}
