import { expect, test } from 'vitest';
import { readLink } from '../link/lab-link.ts';
import { Driver } from '../worker/driver.ts';
import type { FromWorker, ToWorker } from '../worker/protocol.ts';
import { Player } from './player.ts';

/** Runs the worker's driver in this thread. */
class WorkerHere extends EventTarget {
  readonly #driver = new Driver((data: FromWorker) => this.dispatchEvent(new MessageEvent('message', { data })));

  postMessage(message: ToWorker): void {
    this.#driver.handle(message);
  }
}

test('the latest computed time is shown while the worker catches up', async () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3&at=1000'));
  expect([player.isComputing, player.shownMs]).toEqual([true, 0]);
  await new Promise<void>((resolve) => {
    player.version.subscribe(() => {
      if (!player.isComputing) resolve();
    });
  });
  expect(player.shownMs).toBe(1000);
});

test('the timeline spans ten seconds, and doubles when the slider is released at its end', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3'));
  player.seek(9000);
  player.releaseSlider();
  expect(player.spanMs).toBe(10_000);
  player.seek(10_000);
  expect(player.spanMs).toBe(10_000);
  player.releaseSlider();
  expect(player.spanMs).toBe(20_000);
  player.seek(2000);
  expect(player.spanMs).toBe(20_000);
});

/** Waits until the worker's results satisfy the condition. */
async function until(player: Player, isSo: () => boolean): Promise<void> {
  await new Promise<void>((resolve) => {
    player.version.subscribe(() => {
      if (isSo()) resolve();
    });
  });
}

test('stepping between events computes the next event if necessary', async () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3'));
  player.toNext();
  await until(player, () => player.nowMs.value > 0);
  const first = player.nowMs.value;
  expect(player.lines.filter(({ atMs }) => atMs <= first)).toHaveLength(1);
  player.toNext();
  await until(player, () => player.nowMs.value > first);
  player.toPrevious();
  expect(player.nowMs.value).toBe(first);
});

test('an action in the past reports the discarded actions, which can be restored', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3&do=kill.n1@900&at=500'));
  const before = player.link.value.interventions;
  player.intervene('cut', 'n1');
  const { acts, interventions, atMs } = player.discarded.value!;
  expect([acts, atMs]).toEqual([before, 500]);
  player.change(interventions, atMs);
  expect([player.link.value.interventions, player.discarded.value]).toEqual([before, undefined]);
});

test('several actions in the past are undone in reverse order', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3&do=kill.n1@900&at=500'));
  const done = (): string[] => player.link.value.interventions.map(({ kind }) => kind);
  player.intervene('cut', 'n1');
  player.seek(200);
  player.intervene('pause', 'n2');
  player.undo();
  expect(done()).toEqual(['cut']);
  player.undo();
  expect([done(), player.discarded.value]).toEqual([['kill'], undefined]);
});

test('seeking rounds to a step, except to the exact time of a violation', () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3'));
  player.recording.add([{ kind: 'violation', atMs: 1631.6, check: 'no-crash', what: '', timeMs: 1631.6 }], []);
  player.seek(1631.6);
  expect(player.nowMs.value).toBe(1631.6);
  player.seek(1631.7);
  expect(player.nowMs.value).toBe(1630);
});

test('a time after the end becomes the end, where an action changes nothing', async () => {
  const player = new Player(new WorkerHere() as unknown as Worker, readLink('seed=3&nodes=3&seconds=1&at=999999'));
  await until(player, () => player.recording.isOver);
  const { endMs } = player;
  expect([player.nowMs.value, player.acceptsInterventions]).toEqual([endMs, false]);
  player.intervene('kill', 'n1');
  expect([player.nowMs.value, player.link.value.interventions]).toEqual([endMs, []]);
  player.seek(990);
  expect(player.acceptsInterventions).toBe(true);
});
