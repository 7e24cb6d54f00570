import { Instant } from '@quorate/patterns/base';
import type { Clock, Tasks, Timers } from '../clock.ts';
import { type ConformanceCase, expectEqual, expectThat } from './case.ts';

export interface ClockSubject {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tasks: Tasks;
}

function after(subject: ClockSubject, ms: number): Instant {
  return Instant.add(subject.clock.monotonic(), ms);
}

function sleep(subject: ClockSubject, ms: number): Promise<void> {
  return new Promise((done) => void subject.timers.at(after(subject, ms), done));
}

const clocks: readonly ConformanceCase<ClockSubject>[] = [
  {
    name: 'the monotonic clock never decreases, and advances during a wait',
    async run(subject) {
      let last = subject.clock.monotonic();
      for (let i = 0; i < 1000; i++) {
        const now = subject.clock.monotonic();
        expectThat(now >= last, `the monotonic clock went backwards from ${last} to ${now}`);
        last = now;
      }
      const before = subject.clock.monotonic();
      await sleep(subject, 5);
      expectThat(subject.clock.monotonic() >= before + 5, 'the clock must advance by at least the time waited');
    },
  },
];

const timers: readonly ConformanceCase<ClockSubject>[] = [
  {
    name: 'a timer fires once, and never early',
    async run(subject) {
      const early: number[] = [];
      let fired = 0;
      for (let i = 0; i < 50; i++) {
        const when = after(subject, i * 0.37);
        subject.timers.at(when, () => {
          fired += 1;
          if (subject.clock.monotonic() < when) early.push(i);
        });
      }
      await sleep(subject, 40);
      expectEqual(fired, 50, 'timers fired');
      expectEqual(early, [], 'timers that were early');
    },
  },
  {
    name: 'timers fire in deadline order, and in creation order for equal deadlines',
    async run(subject) {
      const order: number[] = [];
      const when = after(subject, 3);
      for (const id of [1, 2, 3]) subject.timers.at(when, () => order.push(id));
      subject.timers.at(after(subject, 12), () => order.push(5));
      subject.timers.at(after(subject, 8), () => order.push(4));
      await sleep(subject, 20);
      expectEqual(order, [1, 2, 3, 4, 5], 'the order');
    },
  },
  {
    name: 'a timer with a past deadline fires soon, but not synchronously',
    async run(subject) {
      let inside = true;
      let firedInside = false;
      const done = new Promise<void>((fired) => {
        subject.timers.at(after(subject, -100), () => {
          firedInside = inside;
          fired();
        });
      });
      inside = false;
      await done;
      expectThat(!firedInside, 'a timer must not fire inside the call that sets it');
    },
  },
  {
    name: 'a timer in the distant future or at Infinity does not fire, and one at -Infinity does',
    async run(subject) {
      const fired: string[] = [];
      const never = subject.timers.at(Instant.of(Number.POSITIVE_INFINITY), () => fired.push('never'));
      const far = [2 ** 31 - 1, 2 ** 31, 2 ** 32 + 1, 1e15].map((ms) =>
        subject.timers.at(after(subject, ms), () => fired.push(`in ${ms} ms`)),
      );
      subject.timers.at(Instant.of(Number.NEGATIVE_INFINITY), () => fired.push('at -Infinity'));
      await sleep(subject, 5);
      expectEqual(fired, ['at -Infinity'], 'the timers that fired');
      for (const timer of [never, ...far]) timer[Symbol.dispose]();
    },
  },
  {
    name: 'a deadline that is not a number is rejected without affecting other timers',
    async run(subject) {
      for (const none of [Number.NaN, undefined]) {
        let refused = false;
        try {
          subject.timers.at(none as Instant, () => {});
        } catch (error) {
          refused = error instanceof RangeError;
        }
        expectThat(refused, `a timer at ${none} must be refused with a RangeError`);
      }
      await sleep(subject, 1);
    },
  },
  {
    name: 'a disposed timer does not fire, and disposing one that has fired does nothing',
    async run(subject) {
      const order: string[] = [];
      const first = subject.timers.at(after(subject, 2), () => order.push('first'));
      const second = subject.timers.at(after(subject, 2), () => order.push('second'));
      second[Symbol.dispose]();
      second[Symbol.dispose]();
      const killer = subject.timers.at(after(subject, 4), () => victim[Symbol.dispose]());
      const victim = subject.timers.at(after(subject, 4), () => order.push('victim'));
      await sleep(subject, 12);
      first[Symbol.dispose]();
      killer[Symbol.dispose]();
      expectEqual(order, ['first'], 'the timers that fired');
    },
  },
  {
    name: 'of many timers set and disposed in arbitrary order, exactly the remaining ones fire',
    async run(subject) {
      const fired = new Set<number>();
      const live = new Set<number>();
      const all: Disposable[] = [];
      for (let i = 0; i < 300; i++) {
        all.push(subject.timers.at(after(subject, (i * 7919) % 13), () => fired.add(i)));
        live.add(i);
        const victim = (i * 31) % (i + 1);
        if (i % 3 === 0 && !fired.has(victim)) {
          all[victim]![Symbol.dispose]();
          live.delete(victim);
        }
      }
      await sleep(subject, 30);
      expectEqual(
        [...fired].sort((a, b) => a - b),
        [...live],
        'the timers that fired',
      );
    },
  },
];

const tasks: readonly ConformanceCase<ClockSubject>[] = [
  {
    name: 'deferred tasks run asynchronously, in order, and before a later timer',
    async run(subject) {
      const order: string[] = [];
      const done = new Promise<void>((fired) => {
        subject.timers.at(after(subject, 500), () => {
          order.push('timer');
          fired();
        });
      });
      subject.tasks.defer(() => order.push('a'));
      subject.tasks.defer(() => {
        order.push('b');
        subject.tasks.defer(() => order.push('d'));
      });
      subject.tasks.defer(() => order.push('c'));
      order.push('now');
      await done;
      expectEqual(order, ['now', 'a', 'b', 'c', 'd', 'timer'], 'the order');
    },
  },
];

export const clockConformance: readonly ConformanceCase<ClockSubject>[] = [...clocks, ...timers, ...tasks];
