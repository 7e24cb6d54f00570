/** Formats a count with the matching form of its noun: `1 entry`, `2 entries`. */
export const countOf = (count: number, singular: string, plural: string): string =>
  `${count} ${count === 1 ? singular : plural}`;
