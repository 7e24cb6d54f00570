/** Parses the JSON files that people write, which may have comments and trailing commas. */
import { checkDecoded } from '@quorate/env/node';
import {
  getNodeValue,
  type Node,
  type ParseError,
  type ParseOptions,
  parseTree,
  printParseErrorCode,
} from 'jsonc-parser';

export interface JsonFile {
  readonly value: unknown;
  /** The positions of each top-level key and its value, such as `line 3, column 5`. */
  readonly places: ReadonlyMap<string, { readonly key: string; readonly value: string }>;
}

/** Throws a `SyntaxError` whose message starts with the position, or `TextEncodingError` for a garbled value. */
export function parseJsonFile(text: string): JsonFile {
  const root = treeOf(text, { allowTrailingComma: true });
  const json = JSON.stringify(getNodeValue(root));
  const places = new Map<string, { key: string; value: string }>();
  for (const property of root.type === 'object' ? root.children! : []) {
    const [key, value] = property.children!;
    places.set(key!.value, { key: placeOf(text, key!.offset), value: placeOf(text, value!.offset) });
  }
  // The library's objects have no prototype, so they are parsed again into ordinary ones.
  return { value: JSON.parse(checkDecoded(json)), places };
}

/** Throws like `parseJsonFile`, and also for a comment or a trailing comma. */
export function checkStrictJson(text: string): void {
  treeOf(text, { disallowComments: true });
}

function treeOf(text: string, options: ParseOptions): Node {
  const errors: ParseError[] = [];
  const root = parseTree(text, errors, options);
  if (root === undefined || errors.length > 0) throw syntaxError(text, errors[0]!);
  refuseRepeatedKeys(text, root);
  return root;
}

function refuseRepeatedKeys(text: string, { type, children = [] }: Node): void {
  const offsets = new Map<string, number>();
  for (const child of children) {
    if (type === 'object') {
      const { value: key, offset } = child.children![0]!;
      const first = offsets.getOrInsert(key, offset);
      if (first !== offset)
        throw new SyntaxError(
          `${placeOf(text, offset)}: ${JSON.stringify(key)} is already set at ${placeOf(text, first)}`,
        );
    }
    refuseRepeatedKeys(text, child);
  }
}

function syntaxError(text: string, { error, offset, length }: ParseError): SyntaxError {
  const problem = printParseErrorCode(error)
    .replace(/\B[A-Z]/g, ' $&')
    .toLowerCase();
  const found =
    length === 0 ? 'the end of the text' : JSON.stringify(text.slice(offset, offset + Math.min(length, 20)));
  return new SyntaxError(`${placeOf(text, offset)}: ${problem} at ${found}`);
}

function placeOf(text: string, offset: number): string {
  const lines = text.slice(0, offset).split(/\r\n?|\n/);
  return `line ${lines.length}, column ${lines.at(-1)!.length + 1}`;
}
