/** A violation of a rule. */
export interface Problem {
  readonly path: string;
  /** The 1-based line, or 0 for the whole file. */
  readonly line: number;
  /** What is wrong and what to do instead. */
  readonly message: string;
}

export interface Rule {
  readonly name: string;
  check(repo: Repo): Problem[];
}

/** The files that git tracks or would track. */
export interface Repo {
  /** The absolute path of the checkout, which must not appear in any file. */
  readonly root: string;
  /** Sorted paths, relative to the root, with `/` as the separator. */
  readonly paths: readonly string[];
  has(path: string): boolean;
  /** True for a file or for a directory with files in it. */
  hasPath(path: string): boolean;
  text(path: string): string;
  sizeBytes(path: string): number;
  /** Parsed JSON; undefined when there is no such file. */
  json(path: string): Json | undefined;
  module(path: string): Module;
}

// biome-ignore lint/suspicious/noExplicitAny: each rule knows the shape of the file that it reads
export type Json = { readonly [name: string]: any };

/** A syntax tree node in ESTree's shape. */
export interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  // biome-ignore lint/suspicious/noExplicitAny: which fields there are depends on the type
  readonly [field: string]: any;
}

export interface ModuleRequest {
  readonly specifier: string;
  readonly line: number;
  /** Whether the import is type-only. */
  readonly isType: boolean;
}

/** A source file, parsed. */
export interface Module {
  readonly program: Node;
  readonly comments: readonly { readonly start: number; readonly end: number }[];
  /** All imports and re-exports, including dynamic and type-only ones. */
  readonly requests: readonly ModuleRequest[];
  lineOf(offset: number): number;
}
