/** Empties an array that is about to be refilled. Unlike `length = 0`, this keeps its backing store. O(n). */
export function clear(list: unknown[]): void {
  while (list.length > 0) list.pop();
}
