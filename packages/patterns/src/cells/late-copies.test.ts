import { describe, expect, test } from 'vitest';
import { Instant, randomBelow } from '../base/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import {
  type BucketRecord,
  CellGate,
  CellTable,
  type GateEffect,
  type GateInput,
  Migration,
  type MigrationEffect,
  type MigrationInput,
} from './index.ts';

const CELLS = ['a', 'b', 'c'] as const;
const table = CellTable.of(['a']);
const KEY = 'k';

/**
 * Simulates one bucket that moves repeatedly with slow copies. When a copy ends, it overwrites the target with the
 * source's data as of its start. Messages are delayed, lost and duplicated, cells restart, and moves are rolled back.
 */
class World {
  readonly #random: () => number;
  readonly #migration = new Migration({ resendMs: 100, redirectMs: 300, fencedMaxMs: 2_000 }, Instant.of(0), {
    table: table.data,
    lastMove: 0,
    moves: [],
  });
  readonly #gates = new Map(CELLS.map((cell) => [cell as string, CellGate.first(cell, table)]));
  /** The number of writes that each cell has. Writes are sequential. */
  readonly #data = new Map<string, number>(CELLS.map((cell) => [cell, 0]));
  #later: { at: number; of: string | undefined; act: () => void }[] = [];
  readonly #isCareless: boolean;
  accepted = 0;
  ended = 0;
  now = 0;

  /** `isCareless` injects a bug: a cell starts a copy for every command. */
  constructor(random: () => number, isCareless: boolean) {
    this.#random = random;
    this.#isCareless = isCareless;
  }

  /** Schedules an action after `ms`, unless its cell restarts first. */
  #in(ms: number, of: string | undefined, act: () => void): void {
    this.#later.push({ at: this.now + ms, of, act });
  }

  #send(act: () => void): void {
    const fate = randomBelow(this.#random, 10);
    if (fate === 0) return;
    for (let copies = fate === 1 ? 2 : 1; copies > 0; copies--)
      this.#in(randomBelow(this.#random, fate === 2 ? 1_000 : 50), undefined, act);
  }

  migrate(input: MigrationInput): void {
    const out: MigrationEffect[] = [];
    this.#migration.step(input, Instant.of(this.now), out);
    for (const effect of out) {
      if (effect.kind === 'command') this.#send(() => this.#tell(effect.cell, effect.command));
      if (effect.kind === 'ended') this.ended += 1;
    }
  }

  #tell(cell: string, input: GateInput): void {
    const out: GateEffect[] = [];
    this.#gates.get(cell)!.step(input, out);
    if (this.#isCareless && input.kind === 'receive' && !out.some(({ kind }) => kind === 'copy') && this.#lacks(cell))
      out.push({ ...input, kind: 'copy' });
    for (const effect of out) {
      if (effect.kind === 'delete') this.#data.set(cell, 0);
      if (effect.kind === 'confirm')
        this.#send(() => this.migrate({ kind: 'confirmed', cell, confirmation: effect.confirmation }));
      if (effect.kind !== 'copy' && effect.kind !== 'catch-up') continue;
      const { unit, move, from } = effect;
      const copied = this.#data.get(from)!;
      this.#in(randomBelow(this.#random, 400), cell, () => {
        if (randomBelow(this.#random, 8) === 0) return this.#tell(cell, { kind: 'copy-failed', unit, move });
        this.#data.set(cell, copied);
        this.#tell(cell, { kind: effect.kind === 'copy' ? 'received' : 'caught-up', unit, move });
      });
    }
  }

  #lacks(cell: string): boolean {
    return this.#gates.get(cell)!.records[0]?.[1].own?.kind === 'receiving';
  }

  restart(cell: string): void {
    const records: [number, BucketRecord][] = JSON.parse(JSON.stringify(this.#gates.get(cell)!.records));
    this.#gates.set(cell, new CellGate(1, records));
    this.#later = this.#later.filter(({ of }) => of !== cell);
  }

  /** Writes to whichever cell admits the request, and reports any earlier writes that it lacks. */
  write(): void {
    const { epoch } = this.#migration.table;
    for (const cell of CELLS) {
      const gate = this.#gates.get(cell)!;
      const admission = gate.admit({ key: KEY, epoch });
      if (admission.kind !== 'accept') continue;
      const has = this.#data.get(cell)!;
      if (has < this.accepted) throw new Error(`${cell} serves without ${this.accepted - has} writes`);
      this.accepted += 1;
      this.#data.set(cell, this.accepted);
      gate.step({ kind: 'finished', unit: admission.unit, key: KEY }, []);
    }
  }

  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end; this.now += 10) {
      const due = this.#later.filter(({ at }) => at <= this.now);
      this.#later = this.#later.filter(({ at }) => at > this.now);
      for (const { act } of due) act();
      if ((this.#migration.deadline ?? Number.POSITIVE_INFINITY) <= this.now) this.migrate({ kind: 'tick' });
      this.write();
    }
  }
}

function live(seed: number, isCareless = false): World {
  const random = seeded(seed);
  const world = new World(random, isCareless);
  let planned = 0;
  for (let i = 0; i < 60; i++) {
    const fate = randomBelow(random, 10);
    if (fate < 4) {
      world.migrate({ kind: 'move', unit: '#0', to: CELLS[randomBelow(random, 3)]! });
      planned += 1;
    } else if (fate === 4) world.migrate({ kind: 'roll-back', move: planned });
    else if (fate === 5) world.restart(CELLS[randomBelow(random, 3)]!);
    world.pass(randomBelow(random, 500));
  }
  for (let i = 0; i < 500 && world.ended < planned; i++) world.pass(1_000);
  expect([seed, world.ended]).toEqual([seed, planned]);
  return world;
}

describe('copies that outlast the resend interval', () => {
  test('never overwrite a serving cell, so no write is lost and every move finishes', () => {
    let accepted = 0;
    for (let seed = 1; seed <= 40; seed++) accepted += live(seed).accepted;
    expect(accepted).toBeGreaterThan(10_000);
  });
  test('cause a detected violation if a cell starts a copy for every command', () => {
    expect(() => {
      for (let seed = 1; seed <= 40; seed++) live(seed, true);
    }).toThrow(/serves without/);
  });
});
