/** Removes the properties that are `undefined`. Use it where only an absent property means the default, as for a filter. */
export function definedOnly<O extends object>(options: O): { readonly [K in keyof O]?: Exclude<O[K], undefined> } {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as never;
}
