import { expect, test } from 'vitest';
import { readLink } from '../link/lab-link.ts';
import { Driver } from '../worker/driver.ts';
import type { FromWorker, ToWorker } from '../worker/protocol.ts';
import { Player } from './player.ts';

/** The worker's own code, here. */
class WorkerHere extends EventTarget {
  readonly #driver = new Driver((data: FromWorker) => this.dispatchEvent(new MessageEvent('message', { data })));

  postMessage(message: ToWorker): void {
    this.#driver.hear(message);
  }
}

test('an instant that the worker has not come to is being computed, and what is known is shown meanwhile', async () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3&at=1000'));
  expect([player.isComputing, player.shownMs]).toEqual([true, 0]);
  await new Promise<void>((resolve) => {
    player.version.subscribe(() => {
      if (!player.isComputing) resolve();
    });
  });
  expect(player.shownMs).toBe(1000);
});

test('ten seconds of a run are seen at first, and more for whoever drags time to their end', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3'));
  player.lookAt(9000);
  player.letGo();
  expect(player.spanMs).toBe(10_000);
  player.lookAt(10_000);
  expect(player.spanMs).toBe(10_000);
  player.letGo();
  expect(player.spanMs).toBe(20_000);
  player.lookAt(2000);
  expect(player.spanMs).toBe(20_000);
});

/** Waits until the worker has told so much. */
async function until(player: Player, isSo: () => boolean): Promise<void> {
  await new Promise<void>((resolve) => {
    player.version.subscribe(() => {
      if (isSo()) resolve();
    });
  });
}

test('one goes from event to event, also to one that is still to be computed', async () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3'));
  player.toNext();
  await until(player, () => player.nowMs.value > 0);
  const first = player.nowMs.value;
  expect(player.sentences.filter(({ atMs }) => atMs <= first)).toHaveLength(1);
  player.toNext();
  await until(player, () => player.nowMs.value > first);
  player.toPrevious();
  expect(player.nowMs.value).toBe(first);
});

test('who acts in the past is told what no longer happens, and can have it back', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3&do=kill.n1@900&at=500'));
  const before = player.link.value.interventions;
  player.intervene('cut', 'n1');
  const { acts, interventions, atMs } = player.forgotten.value!;
  expect([acts, atMs]).toEqual([before, 500]);
  player.change(interventions, atMs);
  expect([player.link.value.interventions, player.forgotten.value]).toEqual([before, undefined]);
});

test('several acts in the past are taken back one after the other', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3&do=kill.n1@900&at=500'));
  const done = (): string[] => player.link.value.interventions.map(({ kind }) => kind);
  player.intervene('cut', 'n1');
  player.lookAt(200);
  player.intervene('pause', 'n2');
  player.undo();
  expect(done()).toEqual(['cut']);
  player.undo();
  expect([done(), player.forgotten.value]).toEqual([['kill'], undefined]);
});

test('a broken promise is shown at its very instant, and everything else at the steps of the run', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3'));
  player.recording.add([{ kind: 'violation', atMs: 1631.6, check: 'no-crash', what: '', timeMs: 1631.6 }], []);
  player.lookAt(1631.6);
  expect(player.nowMs.value).toBe(1631.6);
  player.lookAt(1631.7);
  expect(player.nowMs.value).toBe(1630);
});
