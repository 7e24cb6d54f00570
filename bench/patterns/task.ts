import type { Effort } from './row.ts';

/** The work of one child process. If `memory` is set, the child measures only that side of that row. */
export interface Task {
  readonly group: string;
  readonly effort: Effort;
  readonly memory?: { readonly row: number; readonly side: number };
}
