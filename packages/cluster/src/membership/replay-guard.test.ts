import { BytesError } from '@quorate/patterns/base';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { ReplayGuard } from './replay-guard.ts';

/** Processes `a:1` and `b:1`, with a record of all packets between them. */
class Wire {
  readonly all: { readonly to: string; readonly packet: Uint8Array }[] = [];
  readonly read: string[] = [];
  readonly #guards: Map<string, ReplayGuard> = new Map();
  readonly #random = new World({ seed: 1n }).stream('wire');
  #carried = 0;

  start(name: string): ReplayGuard {
    const guard = new ReplayGuard(name, this.#random, (to, packet) => this.all.push({ to, packet }));
    this.#guards.set(name, guard);
    return guard;
  }

  /** Delivers packets until none is left. */
  carry(): void {
    while (this.#carried < this.all.length) this.deliver(this.all[this.#carried++]!);
    expect(this.all.length).toBeLessThan(1000);
  }

  deliver({ to, packet }: { readonly to: string; readonly packet: Uint8Array }): void {
    const read = this.#guards.get(to)?.receive(packet);
    if (read !== undefined) this.read.push(`${to} ${String.fromCharCode(...read)}`);
  }
}
const bytes = (text: string): Uint8Array => Uint8Array.from(text, (letter) => letter.charCodeAt(0));

test('first contact costs one extra packet in each direction', () => {
  const wire = new Wire();
  const [a, b] = [wire.start('a:1'), wire.start('b:1')];
  a.send('b:1', bytes('hello'));
  wire.carry();
  b.send('a:1', bytes('you too'));
  a.send('b:1', bytes('fine'));
  wire.carry();
  expect(wire.read).toEqual(['b:1 hello', 'a:1 you too', 'b:1 fine']);
  expect(wire.all.length).toBe(5);
});

test('rejects replayed packets, also after either side restarts', () => {
  const wire = new Wire();
  const a = wire.start('a:1');
  const b = wire.start('b:1');
  for (let at = 0; at < 100; at++) {
    a.send('b:1', bytes(`a${at}`));
    b.send('a:1', bytes(`b${at}`));
    wire.carry();
  }
  const read = wire.read.length;
  const recorded = [...wire.all];
  const again = (): void => {
    for (const each of recorded) wire.deliver(each);
    wire.carry();
    expect(wire.read.length).toBe(read);
  };
  expect(read).toBe(200);
  again();
  wire.start('b:1');
  again();
  wire.start('a:1');
  again();
});

test('a restarted process and its former peers accept each other immediately', () => {
  const wire = new Wire();
  const a = wire.start('a:1');
  wire.start('b:1').send('a:1', bytes('one'));
  wire.carry();
  const b = wire.start('b:1');
  a.send('b:1', bytes('two'));
  wire.carry();
  b.send('a:1', bytes('three'));
  wire.carry();
  expect(wire.read).toEqual(['a:1 one', 'b:1 two', 'a:1 three']);
});

test('tolerates reordered and lost packets', () => {
  const wire = new Wire();
  const a = wire.start('a:1');
  wire.start('b:1');
  a.send('b:1', bytes('0'));
  wire.carry();
  wire.read.splice(0);
  const before = wire.all.length;
  for (const text of '123456789') a.send('b:1', bytes(text));
  const late = wire.all.splice(before).filter((_, at) => at !== 4);
  for (const each of [...late.toReversed(), ...late]) wire.deliver(each);
  expect(wire.read.map((each) => each.at(-1)).join('')).toBe('98764321');
});

test('rejects packets that no member created', () => {
  const guard = new Wire().start('a:1');
  expect(guard.receive(Uint8Array.of(1, 2, 3))).toBeUndefined();
  expect(() => guard.receive(Uint8Array.of(2, 1, 1, 1, 1, 65))).toThrow(BytesError);
});
