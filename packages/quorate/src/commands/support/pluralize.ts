/** `1 key`, `2 keys`. `several`: where that is not `one` with an s. */
export function pluralize(count: number, one: string, several: string = `${one}s`): string {
  return `${count} ${count === 1 ? one : several}`;
}
