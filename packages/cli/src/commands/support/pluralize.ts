/** Formats a count with its noun, as in `1 key` and `2 keys`. Pass `several` for an irregular plural. */
export function pluralize(count: number, one: string, several: string = `${one}s`): string {
  return `${count} ${count === 1 ? one : several}`;
}
