/** The workload of a run that restarts after every turn. It runs in the worker's process. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Coordinator } from 'quorate/engines';
import { median } from '../core/report.ts';

/** A turn is a request with a `dedupeKey`, a step, a reply and a restart. */
export interface TurnCosts {
  /** The median milliseconds of a turn. Those of a new run and of the old one alternate, so they see the same load. */
  readonly newMs: number;
  readonly oldMs: number;
}

/** A run remembers this many keys across restarts. The restarts before those need no request. */
const KEYS = 1000;

export async function turnCosts(shared: Coordinator<unknown>, restarts: number): Promise<TurnCosts> {
  const asked = Math.min(KEYS, restarts);
  const chats = shared.workflow('chats', async (wf, turns: number) => {
    if (turns < 0) return wf.restart(turns + 1);
    const question = await wf.request('ask');
    await question.reply(await wf.step('answer', () => turns));
    return wf.restart(turns + 1);
  });
  chats.work();
  const turn = async (id: string, number: number): Promise<number> => {
    const start = performance.now();
    await chats.request(id, 'ask', number, { dedupeKey: String(number) });
    return performance.now() - start;
  };
  await chats.start('old', asked - restarts);
  await chats.start('new', 0);
  while ((await chats.get('old'))!.input < 0) await sleep(500);
  for (let number = 0; number < asked; number++) await turn('old', number);
  const samples = { new: [] as number[], old: [] as number[] };
  // A request also waits for the restart of the turn before, so each run gets several turns in a row.
  for (let block = 0; block < 10; block++)
    for (const id of ['new', 'old'] as const)
      for (let index = 0; index < 20; index++) samples[id].push(await turn(id, restarts + samples[id].length));
  return { newMs: median(samples.new), oldMs: median(samples.old) };
}
