/** Header fields in the order received, as `[name, value, name, value, …]`. */
export type HeaderList = readonly string[];

/** The first value of `name`, which must be in lower case. */
export function header(list: HeaderList, name: string): string | undefined {
  for (let i = 0; i < list.length; i += 2) if (list[i] === name) return list[i + 1];
  return undefined;
}
