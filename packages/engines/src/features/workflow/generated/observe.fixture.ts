/** Runs a program on a deployment, sends its inputs, and collects what has happened. */
import { hasEnded } from '../../../backends/support/queues/queue-stages.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { Deployment } from './deployment.fixture.ts';
import { Disagreement, type Life, REQUEST, ROOT_ID } from './observation.fixture.ts';
import { observeRuns } from './observe-runs.fixture.ts';
import type { Program } from './program.fixture.ts';
import { Sender } from './sender.fixture.ts';

/** A program may wait for a signal that never comes, so a run that lasts this long is cancelled. */
const LAST_CANCEL_MS = 8000;
const FINISHED_BY_MS = 120_000;
/**
 * A step that waits for a limit checks its ticket after this time. Only that check wakes a step which has had a slot
 * and removed its ticket, if a failover then restores its earlier wait.
 */
const TICKET_CHECK_MS = 600_000;
const CHECK_EVERY_MS = 1000;

/** Returns what has happened until the runs have finished or one is stuck, and then the same after a redrive. */
export function observe(deployment: Deployment, program: Program): Promise<Life[]> {
  const { world, server, client } = deployment;
  const sender = new Sender(deployment);
  const observed = server.call(async () => {
    const [opening, ...later] = program.inputs;
    // The model knows one run for each id, so only one signal has `startWith`. It is not combined with `cancel()`, which
    // would start the next run if this one had failed without receiving that signal.
    const mayStart = later.length % 2 === 1 && !later.some(({ kind }) => kind === 'cancel');
    const startsRun =
      opening?.kind === 'signal' && opening.name !== REQUEST && !deployment.isEvent(opening) && mayStart;
    await (startsRun ? sender.start(opening) : client.start(ROOT_ID, ROOT_ID));
    for (const input of startsRun ? later : program.inputs) sender.sendAfter(input.atMs, input);
    await untilOver(deployment, sender, 0);
    const replies = await sender.settled();
    const first = { runs: await observeRuns(deployment, sender.inputs, undefined), replies };
    if (!program.isRedriven || first.runs.get(ROOT_ID)!.state !== 'failed') return [first];
    const obsolete = sender.inputs.filter(({ kind }) => kind === 'cancel');
    const choice = await deployment.redrive(program.afterUndone);
    await untilOver(deployment, sender, obsolete.length);
    await sender.settled();
    const inputs = sender.inputs.filter((input) => !obsolete.includes(input));
    return [
      { ...first, redrive: { choice } },
      { runs: await observeRuns(deployment, inputs, first.runs), replies },
    ];
  });
  return world.settle(observed, 4 * (FINISHED_BY_MS + TICKET_CHECK_MS));
}

/** @param obsolete The number of cancellations that a redrive has overruled. */
async function untilOver(deployment: Deployment, sender: Sender, obsolete: number): Promise<void> {
  const { world, server, store } = deployment;
  const startMs = world.nowMs;
  const isOver = (): boolean => {
    const stages = store.jobs.map(({ stage }) => stage);
    return deployment.pendingFaults === 0 && (stages.every(hasEnded) || stages.includes('dead'));
  };
  let limitMs = FINISHED_BY_MS;
  while (!isOver()) {
    const tookMs = world.nowMs - startMs;
    if (tookMs >= limitMs) {
      const mayLackTicket = limitMs === FINISHED_BY_MS && store.hasLostWrites && !store.hasTickets;
      if (!mayLackTicket) throw new Disagreement('a run never finishes');
      limitMs += TICKET_CHECK_MS;
    }
    // A failover may undo the end of a run that has refused the last cancellation.
    const isCancelled = sender.inputs.filter(({ kind }) => kind === 'cancel').length > obsolete;
    if (!isCancelled && tookMs >= LAST_CANCEL_MS) sender.sendAfter(0, { kind: 'cancel', atMs: world.nowMs });
    await sleep(server.env, CHECK_EVERY_MS);
  }
}
