import { objectionToOptions } from '@quorate/patterns/base';

/** Throws a `TypeError` for an option that is not among `known`. */
export function checkOptions(subject: string, options: unknown, known: Readonly<Record<string, true>>): void {
  const objection = objectionToOptions(options, known);
  if (objection !== undefined) throw new TypeError(`${subject}: ${objection}`);
}
