import type { Difference } from './difference.fixture.ts';
import type { Player } from './player.fixture.ts';
import type { Sequence } from './sequence.fixture.ts';

/** Shrinks a failing sequence by removing unnecessary steps. Returns its requests and etcd's responses as text. */
export async function shortest(player: Player, sequence: Sequence, found: Difference): Promise<string> {
  let { steps } = sequence;
  const isSame = (other: Difference | undefined): boolean => other?.what === found.what && other.as === found.as;
  const without = (place: number): Sequence => ({ ...sequence, steps: steps.filter((_, i) => i !== place) });
  if (found.step >= 0) steps = steps.slice(0, found.step + 1);
  for (let place = steps.length - 1; place >= 0; place--) {
    if (isSame(await player.play(without(place)))) steps = without(place).steps;
  }
  player.trail = [];
  const last = (await player.play({ ...sequence, steps })) ?? found;
  const { trail } = player;
  player.trail = undefined;
  return [...trail, `etcd: ${JSON.stringify(last.etcd)}`, `ours: ${JSON.stringify(last.ours)}`].join('\n');
}
