import { Instant, type KernelSubject } from '@quorate/patterns/base';
import {
  AssignedShards,
  CellGate,
  CellRouter,
  CellTable,
  type GateEffect,
  type GateInput,
  Migration,
  type MigrationEffect,
  type MigrationInput,
} from '@quorate/patterns/cells';
import { type Trial, trial } from '../trial.ts';

const CELLS = ['a', 'b', 'c'];

/** `at` names the cell that receives the input. Without `at`, the input goes to the migration. */
type Input = MigrationInput | (GateInput & { readonly at: string }) | { readonly kind: 'restart'; readonly at: string };

interface Copying {
  readonly at: string;
  readonly data: number;
  readonly endsAt: number;
  readonly ends: GateInput;
}

/**
 * One continuously writing customer is migrated among three cells. A copy reads the source when it starts and
 * overwrites the target when it ends. It may take longer than the interval at which its command is resent.
 */
const migration: KernelSubject<Input, MigrationEffect | (GateEffect & { readonly at: string })> = {
  pauseMaxMs: 8_000,
  open(random) {
    const options = { resendMs: 1_000, redirectMs: 2_000, fencedMaxMs: 8_000 };
    const first = CellTable.of(['a']);
    const router = new CellRouter(first);
    const gates = new Map(CELLS.map((cell) => [cell, CellGate.first(cell, first)]));
    /** The number of writes that each cell holds. Writes are sequential, so a count identifies them. */
    const data = new Map(CELLS.map((cell) => [cell, 0]));
    let moving = new Migration(options, Instant.of(0), { table: first.data, lastMove: 0, moves: [] });
    let copying: Copying[] = [];
    let accepted = 0;
    let broken: string | undefined;
    const write = (): void => {
      for (const [cell, gate] of gates) {
        const admission = gate.admit({ key: 'k', epoch: moving.table.epoch });
        if (admission.kind !== 'accept') continue;
        const has = data.get(cell)!;
        if (has < accepted) broken ??= `${cell} serves requests but lacks ${accepted - has} of ${accepted} writes`;
        accepted += 1;
        data.set(cell, accepted);
        gate.step({ kind: 'finished', unit: admission.unit, key: 'k' }, []);
      }
    };
    const isServed = (): boolean => {
      router.install(moving.table);
      let step = router.route('k');
      while (step.kind === 'send') {
        const next = router.next(step, gates.get(step.cell)!.admit(step.request));
        if (next.kind === 'served') return true;
        if (next.kind !== 'send') return false;
        step = next;
      }
      return false;
    };
    return {
      kernel: {
        get deadline() {
          const next = Math.min(moving.deadline ?? Number.POSITIVE_INFINITY, ...copying.map(({ endsAt }) => endsAt));
          return next === Number.POSITIVE_INFINITY ? undefined : Instant.of(next);
        },
        step(input, now, out) {
          // Gates take no time argument, so only the migration can reject a NaN time.
          if (Number.isNaN(now)) return moving.step({ kind: 'tick' }, now, []);
          const atCell = (at: string, what: GateInput): void => {
            const effects: GateEffect[] = [];
            gates.get(at)!.step(what, effects);
            for (const effect of effects) {
              if (effect.kind === 'delete') data.set(at, 0);
              if (effect.kind === 'copy' || effect.kind === 'catch-up') {
                const { kind, unit, move, from } = effect;
                const ends = random(8) === 0 ? 'copy-failed' : kind === 'copy' ? 'received' : 'caught-up';
                const endsAt = now + random(kind === 'copy' ? 3_000 : 1_500);
                copying.push({ at, data: data.get(from)!, endsAt, ends: { kind: ends, unit, move } });
              } else out.push({ ...effect, at });
            }
          };
          if (input.kind === 'restart') {
            copying = copying.filter(({ at }) => at !== input.at);
            if (input.at === 'migration')
              moving = new Migration(options, now, JSON.parse(JSON.stringify(moving.snapshot)));
            else gates.set(input.at, new CellGate(1, JSON.parse(JSON.stringify(gates.get(input.at)!.records))));
          } else if ('at' in input) atCell(input.at, input);
          else {
            const effects: MigrationEffect[] = [];
            moving.step(input, now, effects);
            out.push(...effects);
            const due = copying.filter(({ endsAt }) => endsAt <= now);
            copying = copying.filter(({ endsAt }) => endsAt > now);
            for (const copy of due) {
              if (copy.ends.kind !== 'copy-failed') data.set(copy.at, copy.data);
              atCell(copy.at, copy.ends);
            }
          }
          write();
        },
      },
      move(now) {
        const choice = random(12);
        if (choice === 0) return { kind: 'roll-back', move: moving.snapshot.lastMove };
        if (choice === 1 && now > 0) return { kind: 'restart', at: ['migration', ...CELLS][random(4)]! };
        return choice < 6 ? { kind: 'move', unit: '#0', to: CELLS[random(3)]! } : undefined;
      },
      answer(effect) {
        if (effect.kind === 'command') return [{ ...effect.command, at: effect.cell }];
        if (effect.kind !== 'confirm') return [];
        return [{ kind: 'confirmed', cell: effect.at, confirmation: effect.confirmation }];
      },
      broken: () => broken,
      unfinished() {
        const [left] = moving.moves;
        if (left !== undefined) return `move ${left.move} is stuck at step ${left.step}`;
        return isServed() ? undefined : 'no cell serves the customer';
      },
    };
  },
};

/** Customers are assigned shards (hands) of workers and release them again. */
const assignedShards: Trial = (random) => {
  const overlapMax = random(2);
  const workers = Array.from({ length: 6 + random(4) }, (_, i) => ({ id: `w${i}`, zone: 'z' }));
  const shards = new AssignedShards(workers, { perZone: 3, overlapMax, handsMax: 5 });
  const hands = new Map<string, readonly string[]>();
  for (let i = 0; i < 30; i++) {
    const customer = `customer ${random(8)}`;
    const before = hands.get(customer);
    if (random(3) === 0) {
      if (shards.release(customer) !== (before !== undefined)) return `${customer} had ${before ?? 'no hand'}`;
      hands.delete(customer);
    } else {
      const given = shards.assign(customer);
      if (before !== undefined && (given.kind !== 'known' || given.hand.join() !== before.join()))
        return `${customer} already has ${before} but was assigned ${JSON.stringify(given)}`;
      if (before === undefined && (given.kind === 'full') !== (hands.size === 5))
        return `assign returned ${given.kind} with ${hands.size} of 5 hands in use`;
      if (given.kind === 'assigned') hands.set(customer, given.hand);
    }
    for (const [one, hand] of hands)
      for (const [other, others] of hands)
        if (one < other && hand.filter((worker) => others.includes(worker)).length > overlapMax)
          return `${one} and ${other} share more than ${overlapMax} workers: ${hand} and ${others}`;
    if (shards.size !== hands.size) return `size is ${shards.size}, expected ${hands.size}`;
  }
  return undefined;
};

export const cells = { migration: trial(migration), 'assigned shards': assignedShards };
