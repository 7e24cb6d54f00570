/**
 * Runs random request sequences, with and without authentication, against a real etcd and a Quorate node. Every
 * response, watch event and hash must match, except as listed in `known-differences.fixture.ts`. To run more sequences,
 * set `QUORATE_SEEDS=10000`.
 */

import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { newSeeds } from '../../../tools/test/seeds.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { KNOWN } from './differential/known-differences.fixture.ts';
import { Pair } from './differential/pair.fixture.ts';
import { Player } from './differential/player.fixture.ts';
import { sequence } from './differential/sequence.fixture.ts';
import { shortest } from './differential/shortest.fixture.ts';

/** The number of server pairs. They run concurrently, because they mostly wait. */
const PAIRS = 3;
const etcdPath = program('etcd');
if (etcdPath === undefined) console.warn('skipped: etcd is not installed, so there is nothing to compare with');

describe.skipIf(etcdPath === undefined)('against a real etcd', () => {
  let pairs: readonly Pair[] = [];
  beforeAll(async () => {
    pairs = await Promise.all(Array.from({ length: PAIRS }, () => Pair.start(etcdPath!)));
  });
  afterAll(async () => {
    await Promise.all(pairs.map((pair) => pair.stop()));
  });

  test('random sequences get the same responses', { timeout: 36_000_000 }, async () => {
    const players = pairs.map((pair) => new Player(pair));
    const seeds = newSeeds(200);
    // The players share this iterator, so each seed is played once.
    const unplayed = seeds.values();
    const work = async (player: Player): Promise<void> => {
      for (const seed of unplayed) {
        const [one] = await fc.sample(sequence, { seed, numRuns: 1 });
        const found = await player.play(one!);
        if (found !== undefined)
          expect.fail(`QUORATE_FIRST_SEED=${seed} QUORATE_SEEDS=1\n${await shortest(player, one!, found)}`);
      }
    };
    await Promise.all(players.map(work));
    const known = KNOWN.map((one) => {
      const times = players.reduce((sum, player) => sum + (player.known.get(one) ?? 0), 0);
      return `${times} × ${one.difference}`;
    });
    console.info([`${seeds.length} sequences matched, except for these known differences:`, ...known].join('\n  '));
  });
});
