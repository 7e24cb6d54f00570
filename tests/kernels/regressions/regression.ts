/** A past bug, expressed as a text replacement in the compiled code that reverts its fix. */
export interface Regression {
  /** A description of the bug. */
  readonly name: string;
  readonly family: string;
  readonly kernel: string;
  /** The compiled file, relative to `packages/`. */
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** Further replacements in the same file, when several checks prevent the bug. */
  readonly also?: readonly { readonly find: string; readonly replace: string }[];
}
