import { type KernelSubject, tryKernel } from '@quorate/patterns/base';

/** One randomized test run. Returns a description of the first violation, or undefined if the run passed. */
export type Trial = (random: (bound: number) => number) => string | undefined | Promise<string | undefined>;

/** Wraps a subject as a `Trial`, hiding its input and effect types so that all kernels fit in one table. */
export const trial =
  <I extends object, E>(subject: KernelSubject<I, E>, moves?: number): Trial =>
  (random) =>
    tryKernel(subject, random, moves);
