export interface Replacement {
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** A deliberate bug. It is a text replacement that is applied as a module loads, never a switch in shipped code. */
export interface Mutation extends Replacement {
  readonly name: string;
  /** The source file to change, relative to `packages/`. */
  readonly file: string;
  /** Further replacements in the same file, when several checks prevent the bug. */
  readonly also?: readonly Replacement[];
  /** A replacement in another file, when a check there prevents the bug too. */
  readonly elsewhere?: Replacement & { readonly file: string };
}

/** Returns one mutation for each file that changes. */
export function partsOf(mutation: Mutation): readonly Mutation[] {
  const { name, elsewhere } = mutation;
  return elsewhere === undefined ? [mutation] : [mutation, { name, ...elsewhere }];
}

/** Returns the source of the mutation's file with the bug. Throws unless each `find` text occurs exactly once. */
export function applyMutation(source: string, mutation: Mutation): string {
  const { name, file, also = [] } = mutation;
  return [mutation, ...also].reduce((text, { find, replace }) => {
    const parts = text.split(find);
    if (parts.length !== 2) {
      throw new Error(`mutant ${name}: expected exactly one match in ${file} for ${find}, found ${parts.length - 1}`);
    }
    return parts.join(replace);
  }, source);
}
