import { expect, test } from 'vitest';
import { GenerationClock, type GenerationEffect, type GenerationInput } from './index.ts';

const run = (clock: GenerationClock, ...inputs: GenerationInput[]): string[] => {
  const out: GenerationEffect[] = [];
  for (const input of inputs) clock.step(input, out);
  return out.map((effect) => `${effect.kind} ${effect.generation}${'id' in effect ? ` #${effect.id}` : ''}`);
};
const persisted = (generation: number): GenerationInput => ({ kind: 'persisted', generation });
const won = (generation: number): GenerationInput => ({ kind: 'won', generation });
const seen = (id: number, generation: number): GenerationInput => ({ kind: 'seen', id, generation });
const stand: GenerationInput = { kind: 'stand' };

test('persists a generation before revealing it', () => {
  const clock = new GenerationClock(4);
  expect(run(clock, stand)).toEqual(['persist 5']);
  expect(clock.role).toBe('standing');
  expect(run(clock, persisted(5))).toEqual(['canvass 5']);
  expect(run(clock, won(5))).toEqual(['lead 5']);
  expect(clock.role).toBe('leading');
});

test('refuses a stale request and returns the current generation', () => {
  expect(run(new GenerationClock(4), seen(1, 3))).toEqual(['refused 4 #1']);
  expect(run(new GenerationClock(4), seen(2, 4))).toEqual(['accepted 4 #2']);
});

test('accepts a request with a higher generation once that is durable', () => {
  const clock = new GenerationClock(4);
  expect(run(clock, seen(1, 6), seen(2, 6), seen(3, 5))).toEqual(['persist 6', 'refused 6 #3']);
  expect(run(clock, persisted(6))).toEqual(['accepted 6 #1', 'accepted 6 #2']);
});

test('refuses a waiting request if a higher generation arrives first', () => {
  const clock = new GenerationClock();
  expect(run(clock, seen(1, 1), seen(2, 2))).toEqual(['persist 1', 'persist 2']);
  expect(run(clock, persisted(1))).toEqual(['refused 2 #1']);
  expect(run(clock, persisted(2))).toEqual(['accepted 2 #2']);
});

test('a leader steps down immediately on seeing a higher generation', () => {
  const clock = new GenerationClock();
  run(clock, stand, persisted(1), won(1));
  expect(run(clock, seen(9, 2))).toEqual(['step-down 2', 'persist 2']);
  expect(clock.role).toBe('following');
});

test('ignores an election win after a higher generation was seen', () => {
  const clock = new GenerationClock();
  run(clock, stand, persisted(1), seen(9, 2), persisted(2));
  expect(run(clock, won(1))).toEqual([]);
  run(clock, stand, persisted(3));
  expect(run(clock, won(1), won(2))).toEqual([]);
  expect(run(clock, won(3))).toEqual(['lead 3']);
});

test('a candidate that stands again takes the next generation, and a leader does not stand', () => {
  const clock = new GenerationClock();
  expect(run(clock, stand, persisted(1), stand)).toEqual(['persist 1', 'canvass 1', 'persist 2']);
  expect(run(clock, persisted(2), won(2), stand)).toEqual(['canvass 2', 'lead 2']);
  expect(clock.generation).toBe(2);
});

test('a node that stands more often than its disk writes complete still becomes a candidate', () => {
  const clock = new GenerationClock();
  expect(run(clock, stand, stand, persisted(1), persisted(1))).toEqual(['persist 1', 'persist 1', 'canvass 1']);
});

test('does not advance beyond the largest safe integer', () => {
  const clock = new GenerationClock(Number.MAX_SAFE_INTEGER);
  expect(() => run(clock, stand)).toThrow('a generation must be a safe integer');
  expect([clock.generation, clock.role]).toEqual([Number.MAX_SAFE_INTEGER, 'following']);
});

test('a late confirmation of an earlier write does not make the current generation durable', () => {
  const clock = new GenerationClock();
  expect(run(clock, stand, persisted(0))).toEqual(['persist 1']);
  expect(run(clock, persisted(1), persisted(0), seen(1, 1))).toEqual(['canvass 1', 'accepted 1 #1']);
});

test('a win counts once, and only for a candidate of that generation', () => {
  const clock = new GenerationClock();
  expect(run(clock, stand, won(1))).toEqual(['persist 1']);
  expect(run(clock, persisted(1), won(1), won(1))).toEqual(['canvass 1', 'lead 1']);
  expect(run(clock, seen(1, 2), persisted(2), won(2))).toEqual(['step-down 2', 'persist 2', 'accepted 2 #1']);
  expect(clock.role).toBe('following');
});

test('step() keeps the effects that are already in the output array', () => {
  const clock = new GenerationClock();
  const out: GenerationEffect[] = [];
  for (const input of [stand, persisted(1), won(1), seen(1, 2)]) clock.step(input, out);
  expect(out.map(({ kind }) => kind)).toEqual(['persist', 'canvass', 'lead', 'step-down', 'persist']);
});

test('rejects an invalid generation', () => {
  for (const generation of [-1, 0.5, 2 ** 53, Number.NaN]) {
    expect(() => new GenerationClock(generation)).toThrow(/must be a safe integer/);
    for (const input of [seen(1, generation), persisted(generation), won(generation)])
      expect(() => run(new GenerationClock(), input)).toThrow(/must be a safe integer/);
  }
});
